package join

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"maille/node/agent"
	"maille/node/auth"
	"maille/node/auth/keys"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/health"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/meet/admission"
	"maille/node/rooms"
	"maille/node/signal"
	"maille/node/steering/fallback"
	"maille/node/steering/nearest"
	"maille/node/telemetry/traces/export"
	"maille/proto/livekit"
	"maille/proto/meshrpc"
	"maille/relay/fault"
	"maille/relay/leaky"
)

// Config configures a Service.
type Config struct {
	Config      config.Config
	Mesh        *cluster.Mesh
	Rooms       *rooms.Service
	Verifier    *auth.Verifier
	Revocations *keys.Revocations
	// Agents and Meetings can reject a token; see checkToken.
	Agents   *agent.Service
	Meetings *admission.Service
	// Links, Fallbacks and Regions influence the choice of a node; see placeReachable.
	Links     *health.Service
	Fallbacks *fallback.Service
	Regions   *nearest.Service
	// HTTP serves the signalling port.
	HTTP    *http.ServeMux
	Tracer  *export.Tracer
	Refused *rejection.Counts
	// Answered, Rejected and Joined are passed to signal.Config as its Answered, Refused and Joined callbacks.
	Answered func(first *livekit.SignalResponse, took time.Duration)
	Rejected func(status int)
	Joined   func(*signal.Join, *livekit.JoinResponse)
	// Denied is passed to signal.Config.
	Denied   func(signal.Denial)
	Log      *slog.Logger
	Faults   *fault.Monitor
	Overload *overload.Gate
}

// Service implements signal.Host. It is safe for concurrent use.
type Service struct {
	cfg     Config
	self    string
	mesh    *cluster.Mesh
	rooms   *rooms.Service
	log     *slog.Logger
	sockets *signal.Handler
	limiter leaky.Keyed
	ctx     context.Context // canceled by Close; ends proxied sessions
	cancel  context.CancelFunc
}

// New returns a Service that serves /rtc to clients and the Signal service to other nodes.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, self: cfg.Config.Name, mesh: cfg.Mesh, rooms: cfg.Rooms, log: cfg.Log,
		limiter: leaky.Keyed{Rate: joinRate, Burst: joinBurst, MaxKeys: maxLimited},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.sockets = signal.New(signal.Config{
		Verifier: cfg.Verifier, Host: s, Log: cfg.Log, Answered: cfg.Answered, Refused: cfg.Rejected, Joined: cfg.Joined,
		Denied: cfg.Denied, Faults: cfg.Faults,
	})
	handler := cfg.Tracer.Handler("join", s.sockets)
	cfg.HTTP.Handle("/rtc", handler)
	cfg.HTTP.Handle("/rtc/", handler)
	cfg.HTTP.Handle("/rtc/prepare", s.sockets.Prepared(handler))
	meshrpc.RegisterSignalServer(cfg.Mesh, &proxyServer{joins: s})
	return s
}

// Sessions returns the number of open signalling connections.
func (s *Service) Sessions() int { return s.sockets.Sessions() }

// AwaitResumes calls signal.Handler.AwaitResumes.
func (s *Service) AwaitResumes(ctx context.Context) { s.sockets.AwaitResumes(ctx) }

// Close closes all signalling connections, including those that are proxied to other nodes.
func (s *Service) Close() error {
	defer s.cancel()
	return s.sockets.Close()
}
