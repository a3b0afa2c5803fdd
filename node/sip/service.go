package sip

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
	"maille/node/room"
	"maille/node/shared"
	"maille/node/sip/prompts"
	"maille/node/sip/sound"
	"maille/proto/livekit"
)

// Config configures a Service.
type Config struct {
	SIP  config.SIP
	Bind string
	Net  mesh.Net
	// Addresses returns the addresses at which this node is reachable.
	Addresses func() []netip.Addr
	// Certificate provides the TLS certificate. It is nil if TLS is not used.
	Certificate func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Shared holds the trunks and dispatch rules created through the server API.
	Shared *shared.Store
	// Others returns the hosts of the other nodes that accept calls.
	Others func() []string
	// Enter joins a caller to a room, opening the room on this node. It fails with codes.AlreadyExists if another
	// participant has the same identity.
	Enter func(ctx context.Context, room string, settings *livekit.RoomConfiguration, c *room.Caller) (*room.Call, error)
	// Now is the wall clock.
	Now     func() time.Time
	Refused *guard.Counts
	Log     *slog.Logger
}

// listenRetryInterval is the interval between attempts to open ports that were unavailable.
const listenRetryInterval = 10 * time.Second

// Service handles the phone calls of one node.
type Service struct {
	cfg           Config
	clips         map[prompts.Name]sound.Clip
	authenticator authenticator
	pinLimiter    pinLimiter
	counts        counts
	dialed        dialed

	trunks atomic.Pointer[[]*trunk]
	rules  atomic.Pointer[[]*livekit.SIPDispatchRuleInfo]
	wake   chan struct{} // capacity 1

	ctx      context.Context
	cancel   context.CancelCauseFunc
	done     sync.WaitGroup // counts the goroutine that watches trunks, and all calls
	mu       sync.Mutex     // guards the fields below
	server   *server        // nil while there is no trunk
	calls    map[string]*call
	draining bool
	ended    chan struct{} // closed and replaced when a call has ended
}

// Open starts the service. It fails if a port that the configured trunks need is already in use.
func Open(cfg Config) (*Service, error) {
	s := &Service{
		cfg: cfg, calls: make(map[string]*call), ended: make(chan struct{}), wake: make(chan struct{}, 1),
		authenticator: newAuthenticator(rand.Text()),
	}
	var err error
	if s.clips, err = prompts.Load(cfg.SIP.Language, cfg.SIP.Sentences); err != nil {
		return nil, fmt.Errorf("sip.sentences: %w", err)
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	if err := s.reload(); err != nil {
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
			s.cfg.Log.Error("cannot listen for phone calls; free the port or change sip.port", "err", err)
		}
	}
}

// reload reads the dispatch rules and trunks. It opens the SIP ports when the first trunk is added, and closes them
// when the last one is removed.
func (s *Service) reload() error {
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
		s.cfg.Log.Info("listening for phone calls", "port", s.cfg.SIP.Port, "tls_port", s.cfg.SIP.TLS, "trunks", n)
	case n == 0 && s.server != nil:
		s.server.close()
		s.server = nil
		s.cfg.Log.Info("stopped listening for phone calls: no trunks are left")
	}
	return nil
}

// allowsAddr reports whether some trunk may call from a, or a is being dialed. listsAddr is stricter and requires the
// trunk to list the address explicitly. Other addresses get no response.
func (s *Service) allowsAddr(a netip.Addr) bool {
	return slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return t.allows(a.Unmap()) }) || s.dialed.has(a.Unmap())
}

func (s *Service) listsAddr(a netip.Addr) bool {
	return slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return len(t.networks) > 0 && t.allows(a.Unmap()) }) || s.dialed.has(a.Unmap())
}

// recoverPanic logs and counts a panic. Every goroutine of a call defers it.
func (s *Service) recoverPanic() {
	if p := recover(); p != nil {
		s.cfg.Refused.Add(guard.Fault)
		s.cfg.Log.Error("panic in a phone call", "panic", p, "stack", string(debug.Stack()))
	}
}

// Close hangs up all calls and stops the service.
func (s *Service) Close() error {
	s.cancel(errShutdown)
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

// add registers a call. It returns false if the node is not accepting calls.
func (s *Service) add(c *call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining || s.ctx.Err() != nil || len(s.calls) >= maxCalls {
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
