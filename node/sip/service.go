package sip

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/config"
	"maille/node/feature"
	"maille/node/https/certificate"
	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/node/sip/register"
	"maille/node/sip/registry"
	"maille/node/store"
	"maille/proto/livekit"
)

// listenRetryInterval is the interval between attempts to open ports that were unavailable.
const listenRetryInterval = 10 * time.Second

// Service handles the phone calls of one node, and the SIP methods of the server API. A node without SIP ports serves
// the API too, and forwards outbound calls to other nodes.
type Service struct {
	deps          feature.Deps
	cfg           config.SIP
	registry      *registry.Registry
	tickets       *store.Table[*livekit.SIPDispatchRuleInfo]           // by caller.ticketID
	certificate   func(*tls.ClientHelloInfo) (*tls.Certificate, error) // nil without TLS
	roots         *x509.CertPool                                       // verifies the certificates of trunks; nil for the system's CAs
	resolver      resolver
	clips         map[prompts.Name]dsp.Clip
	authenticator authenticator
	pinLimiter    *pinLimiter
	hookLimiter   *hookLimiter
	callLimit     int
	counts        counts
	failures      failures
	dialed        dialed
	lines         []*registeredLine

	meetings atomic.Pointer[Meetings] // nil until UseMeetings
	upstream atomic.Pointer[Upstream] // nil until UseUpstream
	trunks   atomic.Pointer[[]*trunk]
	wake     chan struct{} // capacity 1

	ctx        context.Context
	cancel     context.CancelCauseFunc
	done       sync.WaitGroup // tracks all calls, the lines and the goroutine that watches trunks
	closing    sync.WaitGroup // tracks servers that are being closed
	mu         sync.Mutex     // guards the fields below
	server     *server        // nil while there is no trunk
	calls      map[string]*call
	trunkCount int // inbound and outbound
	placing    int // outbound calls that are being set up and are not in calls yet
	started    bool
	draining   bool
	ended      chan struct{} // closed and replaced when a call has ended
}

var _ interface {
	feature.Feature
	feature.Starter
	feature.Drainer
	feature.Leaver
} = (*Service)(nil)

// New registers the service. It fails if a port that the existing trunks need is already in use.
func New(d feature.Deps) (*Service, error) {
	s := &Service{
		deps: d, cfg: d.Config.SIP, registry: registry.New(d.Store, d.Config, d.Destinations, d.Log), callLimit: callLimit(d.Config),
		tickets: store.NewTable[*livekit.SIPDispatchRuleInfo](d.Store, ticketKind, nil),
		calls:   make(map[string]*call), ended: make(chan struct{}), wake: make(chan struct{}, 1), authenticator: newAuthenticator(rand.Text()),
		pinLimiter: newPINLimiter(), hookLimiter: newHookLimiter(time.Now()), resolver: net.DefaultResolver,
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	leases := register.NewLeases(d.Store) // every node declares every table
	if s.hasPorts() {
		s.addLines(leases)
		d.Metrics(NewMetrics(s.Stats))
		if err := s.open(); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	s.register()
	return s, nil
}

func (s *Service) hasPorts() bool { return s.cfg.Port != 0 || s.cfg.TLS != 0 }

// open loads the files that calls need, and opens the SIP ports if a trunk exists.
func (s *Service) open() (err error) {
	if s.cfg.TLS != 0 {
		files, err := certificate.Load(s.cfg.Cert, s.cfg.Key, s.deps.Log)
		if err != nil {
			return fmt.Errorf("sip.cert and sip.key: %w; set them to the PEM files of a certificate and its private key, or set sip.tls_port to 0", err)
		}
		s.certificate = files.Get
	}
	var warnings []string
	if s.clips, warnings, err = prompts.Load(s.cfg.Language, s.cfg.Sentences); err != nil {
		return fmt.Errorf("sip.sentences: %w", err)
	}
	for _, w := range warnings {
		s.deps.Log.Warn("custom voice prompt is not used", "setting", "sip.sentences", "reason", w)
	}
	s.registry.WatchTrunks(func() {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	})
	return s.reload()
}

// Start starts accepting calls, if the node has SIP ports.
func (s *Service) Start() {
	if !s.hasPorts() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
	s.deps.Faults.Loop(s.ctx, &s.done, "SIP trunks", s.run)
	for _, l := range s.lines {
		s.deps.Faults.Loop(s.ctx, &s.done, "SIP line", func() { l.Run(s.ctx) })
	}
}

func (s *Service) run() {
	retry := time.NewTicker(listenRetryInterval)
	defer retry.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-retry.C:
		case <-s.wake:
		}
		if err := s.reload(); err != nil {
			s.deps.Log.Error("cannot listen for phone calls; free the port or change sip.port", "err", err)
		}
	}
}

// reload reads the trunks. It opens the SIP ports when the first trunk is added, and closes them when the last one is
// removed. A call through an inline trunk also opens them, until it ends.
func (s *Service) reload() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loadTrunksLocked()
	n := s.trunkCount
	needed := n+s.placing+len(s.calls) > 0
	switch {
	case s.ctx.Err() != nil: // Leave closes the ports
	case needed && s.server == nil:
		server, err := listen(s)
		if err != nil {
			return err
		}
		s.server = server
		s.deps.Log.Info("listening for phone calls", "port", s.cfg.Port, "tls_port", s.cfg.TLS, "trunks", n)
	case !needed && s.server != nil:
		s.server.close()
		s.server = nil
		s.deps.Log.Info("stopped listening for phone calls: no trunks are left")
	}
	return nil
}

func (s *Service) loadTrunksLocked() {
	// A line matches no call until its registrar has been resolved, but it counts from the start.
	stored := trunks(nil, s.registry.InboundTrunks())
	all := append(trunks(s.configuredTrunksLocked(), nil), stored...)
	s.trunks.Store(&all)
	s.trunkCount = len(s.cfg.Trunks) + len(stored) + s.registry.CountOutboundTrunks()
}

// allowsAddr reports whether any trunk accepts calls from address a, or a transaction or a dialog with that address is in
// progress. listsAddr is stricter and requires the trunk to list the address explicitly. Other addresses get no
// response.
func (s *Service) allowsAddr(a netip.Addr) bool {
	return slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return t.allows(a.Unmap()) }) || s.dialed.has(a.Unmap())
}

func (s *Service) listsAddr(a netip.Addr) bool {
	return slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return t.lists(a.Unmap()) }) || s.dialed.has(a.Unmap())
}

// Leave hangs up all calls, unregisters the lines and closes the SIP ports. The API keeps working.
func (s *Service) Leave() {
	s.mu.Lock()
	s.cancel(errShutdown) // with mu held, so that add cannot register a call during the wait
	s.mu.Unlock()
	s.done.Wait()
	s.mu.Lock()
	if s.server != nil {
		s.server.close()
		s.server = nil
	}
	s.mu.Unlock()
	s.closing.Wait()
	s.dialed.work.Wait()
}

// Close stops the service.
func (s *Service) Close() error {
	s.Leave()
	return nil
}

func (s *Service) call(id string) *call {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[id]
}
