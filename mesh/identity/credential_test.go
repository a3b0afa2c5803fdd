package identity

import (
	"crypto/ecdsa"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func saveCredential(t *testing.T, ca *CA, dir, region string, ttl time.Duration) *Identity {
	t.Helper()
	credential := must(ca.IssueCredential(region, ttl))
	if err := credential.SaveDir(dir); err != nil {
		t.Fatal(err)
	}
	return credential
}

// expectRefusal checks why verifier refuses id, both as a client and as a server. An empty reason means that it accepts.
func expectRefusal(t *testing.T, verifier, id *Identity, reason string) {
	t.Helper()
	_, _, asClient := handshake(id.ClientTLS(verifier.Name(), alpn), verifier.ServerTLSFor(alpn, alpn))
	_, asServer, _ := handshake(verifier.ClientTLS(id.Name(), alpn), id.ServerTLS(alpn))
	for _, err := range []error{asClient, asServer} {
		if (err == nil) != (reason == "") || err != nil && !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: got %v, want %q", id.Name(), err, reason)
		}
	}
}

func TestCredentialGrantsOnlyNewNodesInItsRegion(t *testing.T) {
	ca, dir := mustCA(t, "prod"), t.TempDir()
	credential, lyon := saveCredential(t, ca, dir, "paris", 0), mustIssue(t, ca, CertSpec{Name: "lyon-1", Region: "lyon"})
	live, key := must(Enrol(dir, filepath.Join(dir, "key"), "paris")), must(NewRequest()).key
	own := CertSpec{Name: must(nameFor(key, "paris")), Region: "paris"}
	foreign := must(mustCA(t, "prod").IssueCredential("paris", 0))
	for name, c := range map[string]struct {
		signer, presented *Identity
		spec              CertSpec
		reason            string
	}{
		"own name":             {credential, credential, own, ""},
		"enrolled node's name": {credential, credential, CertSpec{Name: live.Name(), Region: "paris"}, "belongs to another key"},
		"issued node's name":   {credential, credential, CertSpec{Name: "paris-1", Region: "paris"}, "belongs to another key"},
		"other region":         {credential, credential, CertSpec{Name: own.Name, Region: "lyon"}, "only enrols nodes in region paris"},
		"operator":             {credential, credential, CertSpec{Name: own.Name, Region: "paris", Role: Operator}, "only enrols nodes"},
		"signed by a node":     {lyon, lyon, CertSpec{Name: own.Name, Region: "lyon"}, "not an enrolment credential"},
		"without the key":      {foreign, credential, own, "was not signed"},
		"other CA":             {foreign, foreign, own, "unknown authority"},
	} {
		t.Run(name, func(t *testing.T) {
			pair := c.signer.credentials().cert
			signer := CA{cluster: "prod", cert: pair.Leaf, key: pair.PrivateKey.(*ecdsa.PrivateKey)}
			id := must(newIdentity(must(signer.Sign(key.Public(), c.spec)), key, lyon.credentials().cas))
			chain := &id.credentials().cert.Certificate
			*chain = append(*chain, c.presented.credentials().cert.Leaf.Raw)
			expectRefusal(t, lyon, id, c.reason)
		})
	}
	expectRefusal(t, lyon, credential, "has role enrolment")

	// A certificate from the CA would outlive the credential and its revocation.
	request, _, _ := live.Renewal()
	if _, _, err := ca.Renew(request); !errors.Is(err, ErrEnrolled) {
		t.Errorf("renewal by the CA: %v", err)
	}
}

func TestCredentialExpiresAndIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, dir := mustCA(t, "prod"), t.TempDir()
		keyFile, lyon := filepath.Join(t.TempDir(), "data", "key"), mustIssue(t, ca, CertSpec{Name: "lyon-1"})
		saveCredential(t, ca, dir, "paris", time.Hour)
		id := must(Enrol(dir, keyFile, strings.Repeat("p", maxNameLength)))
		name := id.Name()
		if restarted := must(Enrol(dir, keyFile, name)); restarted.Name() != name || !MayBeEnrolled(name) {
			t.Errorf("%s restarted as %s", name, restarted.Name())
		}
		expectRefusal(t, lyon, id, "")

		time.Sleep(time.Hour + time.Second)
		expectRefusal(t, lyon, id, "expired")
		if _, err := Enrol(dir, keyFile, name); err == nil {
			t.Error("enrolled with an expired credential")
		}

		saveCredential(t, ca, dir, "a-region-with-a-longer-name", time.Hour)
		time.Sleep(recheckInterval)
		if id.Unused() == nil || id.Self().Region != "paris" {
			t.Errorf("with another region's credential: %+v", id.Self())
		}

		next := saveCredential(t, ca, dir, "paris", time.Hour)
		id.disk.stamp = fileStamps{} // file times are real, and can equal those of the first credential
		time.Sleep(recheckInterval)
		expectRefusal(t, lyon, id, "")
		if id.Name() != name || !id.Expires().Equal(next.Expires()) {
			t.Errorf("%s expires at %v", id.Name(), id.Expires())
		}

		lyon.SetAdmission(func(p Peer) error { return errors.New(p.Credential + " is revoked") })
		expectRefusal(t, lyon, id, next.Name()+" is revoked")
	})
}
