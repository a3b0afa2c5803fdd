package identity

import (
	"crypto/tls"
	"errors"
	"testing"
)

// An attacker who has compromised a node cannot impersonate the issuer, even though the CA signed the node's
// certificate.
func TestOnlyTheIssuerGetsRequests(t *testing.T) {
	ca, other := mustCA(t, "prod"), mustCA(t, "prod")
	server := func(ca *CA, role Role) *tls.Config {
		cert := mustIssue(t, ca, CertSpec{Name: "paris-1", Role: role}).loaded.Load().cert
		cert.Certificate = append(cert.Certificate, ca.cert.Raw)
		return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{alpn}, Certificates: []tls.Certificate{cert}}
	}
	mixed := server(other, Issuer)
	mixed.Certificates[0].Certificate[1] = ca.cert.Raw
	for what, tt := range map[string]struct {
		server *tls.Config
		want   error
	}{
		"the issuer":  {server(ca, Issuer), nil},
		"a node":      {server(ca, Node), ErrNotIssuer},
		"an operator": {server(ca, Operator), ErrNotIssuer},
		"another CA":  {server(other, Issuer), ErrNotIssuer},
		"another CA, presenting the right CA certificate": {mixed, ErrNotIssuer},
	} {
		if _, err, _ := handshake(ToIssuerTLS(alpn, ca.Fingerprint()), tt.server); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", what, err, tt.want)
		}
	}
}

func TestRequestsForOtherKeysAreRefused(t *testing.T) {
	ca := mustCA(t, "prod")
	req, err := NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	for what, der := range map[string][]byte{
		"nothing":           nil,
		"garbage":           []byte("no request"),
		"a changed request": append(append([]byte{}, req.DER[:len(req.DER)-1]...), req.DER[len(req.DER)-1]^1),
	} {
		if _, err := ca.SignRequest(der, CertSpec{Name: "lyon-1"}); err == nil {
			t.Errorf("%s got a certificate", what)
		}
	}
	cert, err := ca.SignRequest(req.DER, CertSpec{Name: "lyon-1"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := req.Identity(cert, mustCA(t, "prod").Certificate()); err == nil {
		t.Error("accepted a certificate from another CA")
	}
}
