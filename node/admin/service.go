package admin

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"

	"google.golang.org/grpc"

	"maille/mesh"
	"maille/mesh/identity"
	"maille/node/audit"
	"maille/node/auth/keys"
	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/cutover"
	"maille/node/limits/overload"
	"maille/node/rooms"
	"maille/node/scalein"
	"maille/node/store"
	"maille/node/telemetry"
	"maille/placement"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

// Config configures a Service.
type Config struct {
	// CutOff is health.Service.CutOff.
	CutOff   func() bool
	Config   config.Config
	Identity *identity.Identity
	// Operator is the certificate used to forward commands to other nodes. If it is nil, the operator certificate in
	// Config.CertsDir is used.
	Operator  *identity.Identity
	Net       mesh.Net
	Mesh      *cluster.Mesh
	Store     *store.Store
	Keyring   *keys.Keyring
	Rooms     *rooms.Service
	Telemetry *telemetry.Service
	Drain     *Drain
	ScaleIn   *scalein.Service
	History   History
	Meetings  Meetings
	HelpDesk  HelpDesk
	Usage     func() (*adminpb.UsageResponse, error)
	// Cutover is nil without cutover.url.
	Cutover *cutover.Service
	// Blobs knows what has no copy on another node.
	Blobs *blob.Service
	// Problems lists the functions through which features report problems.
	Problems []func() []*adminpb.Problem
	// ExplainRegion is nearest.Service.Explain.
	ExplainRegion func(netip.Addr, placement.Request) *adminpb.RegionChoice
	// Trends is trends.Service.Report.
	Trends func(context.Context) *adminpb.Trends
	// Audit writes to the audit log.
	Audit func(audit.Action)
	// MeetingPage is the URL to which the console links. It may be empty.
	MeetingPage string
	Log         *slog.Logger
	// LogLevel is the level of Log. It is nil if operators cannot change it.
	LogLevel *slog.LevelVar
	// Reload applies the edited configuration file.
	Reload   func(context.Context) (config.Changes, error)
	Faults   *fault.Monitor
	Overload *overload.Gate
}

// Service implements meshrpc.AdminServer. Operators call it on the loopback admin port, or with their certificate on the
// cluster port. Its methods check no credential and write no audit entry; calls.go does both for the two ports.
type Service struct {
	meshrpc.UnimplementedAdminServer
	cfg   Config
	self  string
	mesh  *cluster.Mesh
	local *grpc.Server    // serves the admin port
	ctx   context.Context // canceled when the shutdown starts
	leave context.CancelFunc

	credentials *credentials

	mu sync.Mutex // guards pendingKey
	// pendingKey is the private key of the last certificate signing request.
	pendingKey *identity.Request
}

// New returns a Service and registers it on the cluster port.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, self: cfg.Config.Name, mesh: cfg.Mesh, credentials: newCredentials(cfg.Config)}
	s.local = s.newLocalServer()
	s.ctx, s.leave = context.WithCancel(context.Background())
	meshrpc.RegisterAdminServer(s.local, s)
	cfg.Mesh.RegisterService(s.clusterService(), s)
	return s
}

// Leave makes the readiness check fail and stops any running CPU profile.
func (s *Service) Leave() { s.leave() }

// Close terminates the gRPC calls in progress on the admin port.
func (s *Service) Close() error {
	s.leave()
	s.credentials.revokeToken()
	s.local.Stop()
	return nil
}
