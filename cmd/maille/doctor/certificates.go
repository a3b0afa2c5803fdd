package doctor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

func (e *examination) certificates(ctx context.Context) {
	c := e.cfg
	switch {
	case c.HTTPS.Domain == "" && strings.HasPrefix(c.PublicURL, "wss://"):
		host, port := e.publicHost()
		e.served(ctx, host, port, "check the proxy that terminates TLS for public_url")
	case c.HTTPS.Domain == "":
		e.report(Warning, "set https.domain, or public_url if a proxy terminates TLS", "HTTPS is not configured, and browsers allow camera access only over HTTPS")
	case e.Running:
		e.served(ctx, c.HTTPS.Domain, strconv.Itoa(c.HTTPS.Port), "open the port to the internet; maille status says why a certificate is missing")
	case c.HTTPS.Cert == "":
		e.report(OK, "", "the node will request a certificate for %s when it starts; port 443 must be reachable from the CA", c.HTTPS.Domain)
	default:
		e.files("https", c.HTTPS.Cert, c.HTTPS.Key, c.HTTPS.Domain)
	}
	if c.TURN.TLS != 0 && c.TURN.Cert != "" {
		e.files("turn", c.TURN.Cert, c.TURN.Key, cmp.Or(c.TURN.Domain, c.HTTPS.Domain))
	}
}

// served checks the certificate that a client gets when it connects by name.
func (e *examination) served(ctx context.Context, host, port, fix string) {
	addr := net.JoinHostPort(host, port)
	conn, err := e.dial(ctx, addr)
	if err != nil { // only a warning, because many NATs do not let a machine reach its own public address
		e.report(Warning, fix, "cannot connect to %s from this machine: %v", addr, err)
		return
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	client := tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true}) // chain verifies it, with better advice
	if err := client.HandshakeContext(ctx); err != nil {
		e.report(Failed, fix, "%s does not complete a TLS handshake: %v", addr, err)
		return
	}
	e.chain(client.ConnectionState().PeerCertificates, host)
}

func (e *examination) files(section, certFile, keyFile, host string) {
	pair, err := e.ReadCertificate(certFile, keyFile)
	var chain []*x509.Certificate
	if err == nil {
		chain, err = x509.ParseCertificates(bytes.Join(pair.Certificate, nil))
	}
	if err != nil {
		e.report(Failed, fmt.Sprintf("set %[1]s.cert and %[1]s.key to the PEM files of a certificate and its key", section), "%s.cert: %v", section, err)
		return
	}
	e.chain(chain, host)
}

// renewalShare is the fraction of a certificate's lifetime below which its renewal is overdue. ACME clients renew when
// a third is left.
const renewalShare = 0.2

func (e *examination) chain(chain []*x509.Certificate, host string) {
	leaf, intermediates := chain[0], x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	until := leaf.NotAfter.UTC().Format(time.DateOnly)
	_, untrusted := leaf.Verify(x509.VerifyOptions{Roots: e.Roots, Intermediates: intermediates, CurrentTime: e.Now})
	switch {
	case leaf.VerifyHostname(host) != nil:
		e.report(Failed, "use a certificate that lists this name", "the certificate is for %s, not for %s", strings.Join(leaf.DNSNames, ", "), host)
	case e.Now.After(leaf.NotAfter):
		e.report(Failed, "renew it, or correct the clock", "the certificate for %s expired on %s", host, until)
	case e.Now.Before(leaf.NotBefore):
		e.report(Failed, "correct this machine's clock", "the certificate for %s is not valid yet", host)
	case untrusted != nil:
		e.report(Warning, "include the intermediate certificates, or make sure that clients trust your CA", "this machine does not trust the certificate for %s: %v", host, untrusted)
	case float64(leaf.NotAfter.Sub(e.Now)) < renewalShare*float64(leaf.NotAfter.Sub(leaf.NotBefore)):
		e.report(Warning, "renew it; with ACME, maille status says why that fails", "the certificate for %s expires on %s", host, until)
	default:
		e.report(OK, "", "the certificate for %s is trusted, and valid until %s", host, until)
	}
}
