// Package feature is the contract between a node and its features, such as egress or SIP. A feature is a directory with
// a function New(Deps), which registers what the feature serves, and one line in node/build.go.
package feature

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"maille/mesh"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/guard"
	"maille/node/room"
	"maille/node/store"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Feature is a part of a node. Features are closed in the reverse order of their creation, so a feature can use all of
// its Deps until its Close returns.
type Feature interface {
	// Close waits for all goroutines of the feature. It is also called if Start never was.
	Close() error
}

// Starter is a Feature with background work. Other nodes, Raft and the rooms must not be used before Start.
type Starter interface {
	Start()
}

// Drainer is a Feature that has work to move to other nodes when its node is drained.
type Drainer interface {
	// Drain refuses new work and moves what it has, aiming to be done within limit. It returns when nothing more will
	// move, or when ctx ends.
	Drain(ctx context.Context, limit time.Duration)
	// Undrain accepts new work again.
	Undrain()
}

// Leaver is a Feature with something to do at the start of a shutdown, while the rooms are still open.
type Leaver interface {
	Leave()
}

// Deps is what a node offers its features.
type Deps struct {
	Config config.Config
	Log    *slog.Logger
	// Net opens sockets, and Addresses are those at which clients reach this node.
	Net       mesh.Net
	Addresses []netip.Addr
	// ServerInfo describes this node to clients.
	ServerInfo *livekit.ServerInfo
	// Refused counts rejected input.
	Refused *guard.Counts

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
	// HTTP serves the signalling port.
	HTTP *http.ServeMux
	// RPC serves the cluster port, and Conn connects to that of another node. They are for gRPC services that older
	// releases call; a new call is a cluster.Method.
	RPC  grpc.ServiceRegistrar
	Conn func(node string) (*grpc.ClientConn, error)
	// Problems registers a source of problems for `maille status`.
	Problems func(func() []*adminpb.Problem)
}

// Rooms gives features access to the rooms. Errors are gRPC status errors unless a method says otherwise.
type Rooms interface {
	// Create returns the record of a room, and creates the room if it does not exist. c may be nil.
	Create(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error)
	// Participants opens a room on this node and lists its participants. It fails until the other nodes have sent theirs.
	Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error)
	// Remove removes a participant from a room that is open on this node, and revokes its tokens.
	Remove(room, identity string) bool
	// AddRecorder opens a room on this node and adds a hidden participant that receives its tracks.
	AddRecorder(record *meshpb.Room, r room.Recorder) (leave func(), err error)
	// AddCaller adds a phone participant to a room, which it creates and opens on this node if necessary.
	AddCaller(ctx context.Context, name string, c *livekit.RoomConfiguration, who *room.Caller) (*room.Call, error)
	// ServingNodes lists the nodes that serve a room: this one first, and last those that probably would not answer.
	ServingNodes(record *meshpb.Room) []string
	// CallParticipant calls a cluster.Method on the node that serves a participant of a room, following redirects. The
	// method's handler starts with RequireLocal.
	CallParticipant(ctx context.Context, room, method string, request, response proto.Message) error
	// RequireLocal returns nil if this node serves the participant. Otherwise it returns a *cluster.Redirect,
	// cluster.ErrAbsent or a status error.
	RequireLocal(scope cluster.Scope, identity string) error
}
