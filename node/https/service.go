package https

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/mholt/acmez/v3"

	"maille/node/feature"
	"maille/node/limits/rejection"
)

// Service is the HTTPS port and its certificates.
type Service struct {
	deps   feature.Deps
	port   *port
	ca     *acmeClient
	tables tables
	// web is the certificate of https.domain. turn is that of turn.tls_port, which may be the same.
	web, turn provider
	all       []provider
	stop      context.CancelFunc
	wg        sync.WaitGroup
}

// provider supplies the certificate for one host name.
type provider interface {
	// get returns the certificate for a handshake, or nil if there is none yet.
	get() *tls.Certificate
	// status does not block on the disk or the network.
	status() status
	// maintain keeps the certificate current until ctx is done.
	maintain(ctx context.Context)
}

// New opens https.port. It fails if a configured certificate file cannot be loaded, but never because of the CA.
func New(d feature.Deps) (*Service, error) {
	s := &Service{deps: d, ca: newACMEClient(d), tables: openTables(d), stop: func() {}}
	err := s.addProviders()
	if err != nil {
		return nil, err
	}
	if s.port, err = openPort(d, s.certificate); err != nil {
		return nil, err
	}
	d.Problems(s.problems)
	d.Problems(s.entryProblems)
	d.Metrics(NewMetrics(s.Certificates))
	return s, nil
}

// addProviders decides where each certificate comes from. These are the only names that are ever ordered from a CA.
func (s *Service) addProviders() (err error) {
	cfg := s.deps.Config
	h, t := cfg.HTTPS, cfg.TURN
	if s.web, err = s.add(h.Domain, "https", h.Cert, h.Key); err != nil {
		return err
	}
	s.turn = s.web
	name := cmp.Or(t.Domain, h.Domain)
	sameName := canonical(name) == canonical(h.Domain)
	switch {
	case !cfg.TURNTerminatesTLS():
	case t.Cert != "" && sameName && cfg.TURNSharesHTTPSPort():
		s.deps.Log.Warn("turn.cert and turn.key are not used, because TURN shares the port and the name of HTTPS; remove them, or rename them to https.cert and https.key")
	case t.Cert != "":
		s.turn, err = s.add(name, "turn", t.Cert, t.Key)
	case !sameName:
		s.turn, err = s.add(name, "https", h.Cert, h.Key)
	}
	return err
}

// add creates the provider for a name from the cert and key settings of a section. Without them it uses ACME.
func (s *Service) add(name, section, cert, key string) (p provider, err error) {
	if cert == "" {
		s.ca.challenges.accept(canonical(name))
		p = newRenewal(canonical(name), s.ca, s.ca.storage, s.tables, s.deps.Log)
	} else if p, err = loadFiles(canonical(name), section, cert, key, s.deps.Log); err != nil {
		return nil, err
	}
	s.all = append(s.all, p)
	return p, nil
}

// canonical returns a host name as it appears in certificates.
func canonical(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".") }

// Start obtains the missing certificates in the background, and keeps all of them current.
func (s *Service) Start() {
	var ctx context.Context
	ctx, s.stop = context.WithCancel(context.Background())
	for _, p := range s.all {
		s.deps.Faults.Loop(ctx, &s.wg, "HTTPS certificate", func() { p.maintain(ctx) })
	}
}

func (s *Service) Close() error {
	s.stop()
	err := s.port.close()
	s.wg.Wait()
	return err
}

// HTTP returns the port's HTTP connections, after TLS. Its server must use ConnState.
func (s *Service) HTTP() net.Listener { return s.port.http }

// TURN returns the port's TURN connections, after TLS. Its server must call a connection's Authenticated method once
// the client has an allocation.
func (s *Service) TURN() net.Listener { return s.port.turn }

// Handshakes returns the port's limit on TLS handshakes, for turn.tls_port to share.
func (s *Service) Handshakes() rejection.Handshakes { return s.port.handshakes }

// TURNCertificate returns the certificate for a handshake on turn.tls_port.
func (s *Service) TURNCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return present(s.turn)
}

// certificate returns the certificate for a handshake on the HTTPS port. Unknown names get that of https.domain, which
// may cover them, and so do health checks that send no name.
func (s *Service) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := canonical(hello.ServerName)
	switch {
	case slices.Contains(hello.SupportedProtos, acmez.ACMETLS1Protocol):
		return s.ca.challenges.get(name)
	case name == canonical(s.deps.Config.TURN.Domain) && name != "" && name != canonical(s.deps.Config.HTTPS.Domain):
		return present(s.turn)
	}
	return present(s.web)
}

func present(p provider) (*tls.Certificate, error) {
	if c := p.get(); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("https: no certificate for %s yet", p.status().name)
}
