package feature

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"maille/mesh"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/room"
	"maille/node/store"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// Feature is a part of a node. Features are closed in the reverse order of their creation, so a feature can use all of
// its Deps until its Close returns.
type Feature interface {
	// Close waits for all of the feature's goroutines to exit. It is called even if Start was not.
	Close() error
}

// Starter is a Feature with background work. Other nodes, Raft and the rooms must not be used before Start.
type Starter interface {
	Start()
}

// Drainer is a Feature that has work to move to other nodes when its node is drained.
type Drainer interface {
	// Drain stops accepting new work and tries to move existing work to other nodes within limit. It returns when no
	// more work can be moved, or when ctx is done.
	Drain(ctx context.Context, limit time.Duration)
	// Undrain resumes accepting new work.
	Undrain()
}

// Leaver is a Feature that needs to act at the start of a shutdown, while the rooms are still open.
type Leaver interface {
	Leave()
}

// Deps holds the dependencies that a node provides to its features.
type Deps struct {
	Config config.Config
	Log    *slog.Logger
	// Net opens sockets. Addresses lists the addresses at which clients reach this node.
	Net       mesh.Net
	Addresses []netip.Addr
	// ServerInfo describes this node to clients.
	ServerInfo *livekit.ServerInfo
	// Refused counts rejected input.
	Refused *rejection.Counts
	// Faults starts the feature's goroutines, and recovers their panics.
	Faults *fault.Monitor
	// Overload decides whether the node accepts new work.
	Overload *overload.Gate
	// Encoders limits the video encoders that all features of the node run concurrently.
	Encoders *overload.Slots
	// Destinations must approve every address that comes from an API request or a token.
	Destinations destination.Policy

	Cluster *cluster.Cluster
	Raft    cluster.Log
	Store   *store.Store
	Rooms   Rooms
	Events  *Events

	// Keys signs tokens. Verify checks the token of an API call, including revocations.
	Keys   *auth.Verifier
	Verify func(token string) (*auth.Claims, error)

	// API registers methods of the server API, by "Service/Method".
	API func(map[string]api.Method)
	// Call calls a method of the server API. It must not be used before Start.
	Call api.Invoker
	// HTTP is the request multiplexer of the signalling port.
	HTTP *http.ServeMux
	// RPC registers gRPC services on this node's cluster port, and Conn connects to another node's cluster port. They
	// exist for the services of agents and WHIP. Use cluster.Method for new calls.
	RPC  grpc.ServiceRegistrar
	Conn func(node string) (*grpc.ClientConn, error)
	// Problems registers a source of problems for `maille status`.
	Problems func(func() []*adminpb.Problem)
	// Metrics adds collectors to the node's /metrics. They must not block, and no label may identify a room, a
	// participant or an address. To document them, list them in node/telemetry/metrics/features_test.go.
	Metrics func(...prometheus.Collector)
	// Export sends a summary of finished work to the OTLP collector, if there is one. It never blocks.
	Export func(name string, start, end time.Time, fields []slog.Attr)
}

// Rooms gives features access to the rooms. Errors are gRPC status errors unless a method says otherwise.
type Rooms interface {
	// Create returns the record of a room, and creates the room if it does not exist. c may be nil. With
	// room.auto_create off, Create and AddCaller fail with NotFound instead of creating a room.
	Create(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error)
	// Participants opens a room on this node and lists its participants. It fails until the other nodes have sent their
	// participant lists.
	Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error)
	// Remove removes a participant from a room that is open on this node, and revokes its tokens.
	Remove(room, identity string) bool
	// AddRecorder opens a room on this node and adds a hidden participant that receives its tracks.
	AddRecorder(record *meshpb.Room, r room.Recorder) (leave func(), err error)
	// AddCaller adds a phone caller or an ingress to a room. If necessary, it first creates the room and opens it on this
	// node.
	AddCaller(ctx context.Context, name string, c *livekit.RoomConfiguration, who *room.Caller) (*room.Call, error)
	// ServingNodes lists the nodes that serve a room. This node comes first, and nodes that are unlikely to respond
	// come last.
	ServingNodes(record *meshpb.Room) []string
	// CallParticipant calls a cluster.Method on the node that serves a participant of a room, following redirects. The
	// method's handler must call RequireLocal first. Only ctx limits the call, because it may wait for a phone.
	CallParticipant(ctx context.Context, room, method string, request, response proto.Message) error
	// RequireLocal returns nil if this node serves the participant. Otherwise it returns a *cluster.Redirect,
	// cluster.ErrAbsent or a status error.
	RequireLocal(scope cluster.Scope, identity string) error
}
