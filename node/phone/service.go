package phone

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/mesh"
	"maille/node/api"
	"maille/node/config"
	"maille/node/guard"
	"maille/node/phone/prompts"
	"maille/node/room"
	"maille/node/shared"
	"maille/node/sound"
	"maille/proto/livekit"
)

// Config is what a Service needs.
type Config struct {
	SIP  config.SIP
	Bind string
	Net  mesh.Net
	// Addresses are those at which others reach this node.
	Addresses func() []netip.Addr
	// Certificate is for TLS; nil without.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Shared has the trunks and rules that the server API made.
	Shared *shared.Store
	// Others returns the hosts of other nodes that take calls.
	Others func() []string
	// Enter lets a caller take part in a room, which it opens on this node. It fails with codes.AlreadyExists if somebody
	// else has the identity.
	Enter func(ctx context.Context, room string, settings *livekit.RoomConfiguration, c *room.Caller) (*room.Call, error)
	// Now is the wall clock.
	Now     func() time.Time
	Refused *guard.Counts
	Log     *slog.Logger
}

// retryEvery is how often ports are tried that could not be opened.
const retryEvery = 10 * time.Second

// Service takes the phone calls of one node.
type Service struct {
	cfg           Config
	clips         map[prompts.Name]sound.Clip
	authenticator authenticator
	guesses       guesses
	counts        counts
	dialed        dialed

	trunks atomic.Pointer[[]*trunk]
	rules  atomic.Pointer[[]*livekit.SIPDispatchRuleInfo]
	wake   chan struct{} // capacity 1

	life   context.Context
	end    context.CancelCauseFunc
	done   sync.WaitGroup // the goroutine that follows trunks, and all calls
	mu     sync.Mutex     // guards all below
	server *server        // nil while there is no trunk
	calls  map[string]*call
	drains bool
	ended  chan struct{} // closed and replaced when a call has ended
}

// Open starts the service. It fails if a port is taken that the configuration's trunks need.
func Open(cfg Config) (*Service, error) {
	s := &Service{
		cfg: cfg, calls: make(map[string]*call), ended: make(chan struct{}), wake: make(chan struct{}, 1),
		authenticator: newAuthenticator(rand.Text()),
	}
	var err error
	if s.clips, err = prompts.Load(cfg.SIP.Language, cfg.SIP.Sentences); err != nil {
		return nil, fmt.Errorf("sip.sentences: %w", err)
	}
	s.life, s.end = context.WithCancelCause(context.Background())
	if err := s.follow(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.done.Go(s.run)
	cfg.Shared.Watch(api.SIPEntries, func(string, []byte) {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	})
	return s, nil
}

func (s *Service) run() {
	retry := time.NewTicker(retryEvery)
	defer retry.Stop()
	for {
		select {
		case <-s.life.Done():
			return
		case <-retry.C:
		case <-s.wake:
		}
		if err := s.follow(); err != nil {
			s.cfg.Log.Error("phone calls cannot arrive; free the port, or change sip.port", "err", err)
		}
	}
}

// follow reads the rules and the trunks. It opens the ports with the first trunk, and closes them with the last.
func (s *Service) follow() error {
	rules, all := api.DispatchRules(s.cfg.Shared), trunks(s.cfg.SIP.Trunks, api.Trunks(s.cfg.Shared))
	n := len(all) + len(api.OutboundTrunks(s.cfg.Shared))
	s.rules.Store(&rules)
	s.trunks.Store(&all)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case n > 0 && s.server == nil:
		server, err := listen(s)
		if err != nil {
			return err
		}
		s.server = server
		s.cfg.Log.Info("phone calls can arrive", "port", s.cfg.SIP.Port, "tls_port", s.cfg.SIP.TLS, "trunks", n)
	case n == 0 && s.server != nil:
		s.server.close()
		s.server = nil
		s.cfg.Log.Info("no trunk is left: phone calls cannot arrive")
	}
	return nil
}

// knows reports whether a trunk may call from an address, or is called there, and names whether one names it. Nobody else
// gets an answer.
func (s *Service) knows(a netip.Addr) bool {
	return slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return t.has(a.Unmap()) }) || s.dialed.has(a.Unmap())
}

func (s *Service) names(a netip.Addr) bool {
	return slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return len(t.networks) > 0 && t.has(a.Unmap()) }) || s.dialed.has(a.Unmap())
}

// recovered is deferred by the goroutines of calls.
func (s *Service) recovered() {
	if p := recover(); p != nil {
		s.cfg.Refused.Add(guard.Fault)
		s.cfg.Log.Error("panic in a phone call", "panic", p, "stack", string(debug.Stack()))
	}
}

// Close hangs up.
func (s *Service) Close() error {
	s.end(errShutdown)
	s.done.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server != nil {
		s.server.close()
		s.server = nil
	}
	s.dialed.work.Wait()
	return nil
}

// add registers a call; false if the node takes none.
func (s *Service) add(c *call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.drains || s.life.Err() != nil || len(s.calls) >= maxCalls {
		return false
	}
	s.calls[c.dialog.id] = c
	s.done.Add(1)
	return true
}

func (s *Service) remove(c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calls, c.dialog.id)
	close(s.ended)
	s.ended = make(chan struct{})
	s.done.Done()
}

func (s *Service) call(id string) *call {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls[id]
}
