package identity

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// mustRenew renews a node's certificate and returns the certificate that the CA issued.
func mustRenew(t *testing.T, ca *CA, id *Identity) []byte {
	t.Helper()
	r, key, err := id.Renewal()
	if err != nil {
		t.Fatal(err)
	}
	cert, of, err := ca.Renew(r)
	if err != nil || of != id.Self() {
		t.Fatalf("renewed for %+v: %v", of, err)
	}
	if err := id.Use(key, cert); err != nil {
		t.Fatal(err)
	}
	return cert
}

// A node with a read-only certificate directory renews its own certificate, and keeps using the new one after the
// original expires and after a restart. A certificate that an operator installs in the directory later takes
// precedence.
func TestNodeRenewsItsCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := mustCA(t, "prod")
		dir, file := t.TempDir(), filepath.Join(t.TempDir(), "certificate.pem")
		if err := mustIssue(t, ca, CertSpec{Name: "paris-1", Region: "paris", Hosts: []string{"192.0.2.10", "paris.example.org"}}).SaveDir(dir); err != nil {
			t.Fatal(err)
		}
		load := func() *Identity {
			t.Helper()
			id, err := LoadRenewed(dir, file)
			if err != nil {
				t.Fatal(err)
			}
			return id
		}
		id := load()
		time.Sleep(DefaultTTL - time.Hour)
		mustRenew(t, ca, id)
		until := time.Now().Add(DefaultTTL)
		time.Sleep(2 * time.Hour) // the original certificate has now expired
		again := load()
		for _, i := range []*Identity{id, again} {
			if leaf := i.credentials().cert.Leaf; !i.Expires().Equal(until.Truncate(time.Second)) || len(leaf.IPAddresses) != 1 || len(leaf.DNSNames) != 2 {
				t.Errorf("valid until %v, want %v; %v %v", i.Expires(), until, leaf.IPAddresses, leaf.DNSNames)
			}
		}
		if fi, err := os.Stat(file); err != nil || fi.Mode().Perm() != 0o600 {
			t.Errorf("the new key: %v, %v", fi.Mode(), err)
		}
		lyon := mustIssue(t, ca, CertSpec{Name: "lyon-1"})
		if _, cerr, serr := handshake(again.ClientTLS("lyon-1", alpn), lyon.ServerTLS(alpn)); cerr != nil || serr != nil {
			t.Errorf("with the renewed certificate: %v, %v", cerr, serr)
		}
		time.Sleep(time.Hour)
		byHand := mustIssue(t, ca, CertSpec{Name: "paris-1", Region: "paris", TTL: time.Hour})
		if err := byHand.SaveDir(dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * recheckInterval)
		if !again.Expires().Equal(byHand.Expires()) || !load().Expires().Equal(byHand.Expires()) {
			t.Error("the most recently installed certificate is not in use")
		}
	})
}

// A node that forwards a renewal request or certificate cannot use it to get a certificate for another node or key.
func TestRenewalBelongsToItsNode(t *testing.T) {
	ca := mustCA(t, "prod")
	paris, lyon := mustIssue(t, ca, CertSpec{Name: "paris-1"}), mustIssue(t, ca, CertSpec{Name: "lyon-1"})
	ours, key, err := paris.Renewal()
	if err != nil {
		t.Fatal(err)
	}
	theirs, _, err := lyon.Renewal()
	if err != nil {
		t.Fatal(err)
	}
	operator, _, err := mustIssue(t, ca, CertSpec{Name: "ann", Role: Operator}).Renewal()
	if err != nil {
		t.Fatal(err)
	}
	for what, r := range map[string]*Renewal{
		"the key of another node": {CSR: theirs.CSR, Certificate: ours.Certificate, Proof: ours.Proof},
		"the proof of another":    {CSR: theirs.CSR, Certificate: ours.Certificate, Proof: theirs.Proof},
		"an operator":             operator,
		"nothing":                 {},
	} {
		if _, _, err := ca.Renew(r); err == nil {
			t.Errorf("renewed for %s", what)
		}
	}
	if _, _, err := mustCA(t, "prod").Renew(ours); err == nil {
		t.Error("another CA renewed it")
	}
	for what, cert := range map[string][]byte{"another node": mustRenew(t, ca, lyon), "the old key": ours.Certificate, "nothing": nil} {
		if err := paris.Use(key, cert); err == nil {
			t.Errorf("paris-1 took the certificate for %s", what)
		}
	}
}
