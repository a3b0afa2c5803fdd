// Package placement decides which node serves each participant. If the room is already served
// in the participant's region, any node answers from the replicated state. Everything else goes
// to the Raft leader, if necessary through another node. While there is no leader, the node that a
// participant connected to opens a new room provisionally, and records it later.
//
// A node answers what it sent to the leader when it has applied the result itself. So a back end that goes on at
// once through the same node finds there what it has written.
//
// The leader also maintains the cluster: it decides which nodes vote in Raft, closes rooms that
// are empty, and removes nodes that are gone.
package placement

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Request asks for a node for one participant.
type Request struct {
	Room   string
	Region string // the participant's region; "" means that of Entry
	// Settings are those of a room that does not exist yet, and may be nil. Their allowed regions also hold for a
	// room that exists.
	Settings *meshpb.RoomSettings
	Entry    string   // node that the participant connected to; "" means this node
	Avoid    []string // nodes that just failed to serve the participant
	Sid      string   // of a room that does not exist yet; usually "", for a random one
	// Provisional lets Entry open the room without a quorum. The caller has to open it there.
	Provisional bool
	// SkipLeader decides a join to an existing room on this node, and records it later. It is for a participant
	// whose node has failed while the leader does not answer: that may be the same node, and an election takes 2 s.
	SkipLeader bool
	// Resume does the same as soon as a call to the leader fails. Clients can be faster than the detection of
	// its failure, which SkipLeader relies on.
	Resume bool
}

// Assignment is the answer to a Request. Record is shared and must not be modified. Epoch is 0 if the
// room is provisional: there is no quorum to create it.
type Assignment struct {
	Room    string
	Sid     string
	Epoch   uint64
	Node    string // serves the participant
	Region  string // of Node
	Created bool   // this request created the room
	// Unrecorded says that there is no quorum at the moment, so that Raft does not know yet
	// that Node serves the room. It is recorded later.
	Unrecorded bool
	Record     *meshpb.Room

	index uint64 // in the log, at which the leader has Record; 0 if this node has it
}

// Log is the part of consensus.Consensus that a Service uses.
type Log interface {
	Incarnation() string
	State() *state.State
	Apply(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error)
	Applied() uint64
	Await(ctx context.Context, index uint64) bool

	Leader() string
	IsLeader() bool
	Quorum() bool
	Leaderless() time.Duration
	Changes() <-chan struct{}
	Timings() consensus.Timings
	SetRTT(time.Duration)

	Initialised() bool
	Damaged() bool
	Bootstrap([]consensus.Server) error
	Servers() []consensus.Server
	AddVoter(ctx context.Context, name, incarnation string) error
	AddNonvoter(ctx context.Context, name, incarnation string) error
	Demote(ctx context.Context, name, incarnation string) error
	RemoveServer(ctx context.Context, name, incarnation string) error
	Transfer(ctx context.Context, name, incarnation string) error
}

// Forwarder sends requests to the Placement service of another node. Its errors must be those
// of FromStatus. GRPC returns an implementation.
type Forwarder interface {
	Join(ctx context.Context, node string, req *meshpb.JoinRequest) (*meshpb.JoinResponse, error)
	Report(ctx context.Context, node string, req *meshpb.ReportRequest) (*meshpb.ReportResponse, error)
	Submit(ctx context.Context, node string, req *meshpb.SubmitRequest) (*meshpb.SubmitResponse, error)
	Status(ctx context.Context, node string, req *meshpb.StatusRequest) (*meshpb.StatusResponse, error)
}

// Config configures a Service. Self, Log, View and Forward are required.
type Config struct {
	Self    string
	Log     Log
	View    func() view.Snapshot
	Forward Forwarder

	// Rooms returns the number of participants in each room on this node. Rooms that this node
	// should serve, but that are missing in the result, are reported as empty.
	Rooms func() []*meshpb.RoomReport
	// Provisional returns the records of the rooms on this node that were opened without a quorum.
	// They are recorded as soon as there is a leader. nil means that there are none.
	Provisional func() []*meshpb.Room
	// Regions returns the only regions in which the configuration allows a room to be served, nil for all. It may
	// be nil.
	Regions func(room string) []string
	// Peer returns the authenticated name of a gRPC caller, with which the leader checks that a
	// node reports only for itself. nil skips the check.
	Peer func(ctx context.Context) string
	// BootstrapExpect is the number of nodes with which a new cluster starts. With 0 this node
	// never starts one.
	BootstrapExpect int

	Now    func() time.Time // default time.Now
	NewSid func() string    // default random
	Logger *slog.Logger
}

// Service is the placement service of one node. Its methods may be called from any goroutine.
type Service struct {
	cfg          Config
	log          Log
	now          func() time.Time
	logger       *slog.Logger
	decisions    singleflight.Group
	observations observations
	promise      promise
	// waiting is why this node belongs to no cluster yet; nil once it does.
	waiting atomic.Pointer[string]
	// unverified has the new nodes that failed to prove their name. Only leadLoop uses it.
	unverified map[string]attempt

	mu      sync.Mutex
	recent  placementCounts       // under mu: participants recently placed by this node
	pending map[string]unrecorded // under mu, by room: to be recorded when there is a quorum
	// unreachable is the last leader that this node could not reach.
	unreachable string // under mu
}

// unrecorded is a node that serves a room, which Raft does not know yet.
type unrecorded struct {
	epoch        uint64
	region, node string
}

// maxPending bounds the nodes that wait to be recorded. Those beyond are recorded after their
// next report.
const maxPending = 4096

// New returns a Service, which works while Run runs.
func New(cfg Config) (*Service, error) {
	if cfg.Self == "" || cfg.Log == nil || cfg.View == nil || cfg.Forward == nil {
		return nil, errors.New("placement: Self, Log, View and Forward are needed")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.NewSid == nil {
		// Clients do not parse room sids. This format is LiveKit's.
		cfg.NewSid = func() string { return "RM_" + rand.Text()[:12] }
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Service{
		cfg:          cfg,
		log:          cfg.Log,
		now:          cfg.Now,
		logger:       cfg.Logger,
		observations: newObservations(),
		unverified:   map[string]attempt{},
		pending:      map[string]unrecorded{},
	}, nil
}

// Explain returns the cost of every node for a request, as seen by this node.
func (s *Service) Explain(req Request) []policy.Row {
	req, _ = s.limited(req) // without a token there are no other regions
	return policy.Explain(s.view(), s.log.State().Room(req.Room), s.policyRequest(req))
}

// view returns gossip's view without unverified nodes. If an operator drained a node, that
// state replaces the one from gossip, unless the node itself says it takes even fewer
// participants.
func (s *Service) view() view.Snapshot {
	return withRecordedStates(verifiedNodes(s.cfg.View(), s.cfg.Self, s.log.Servers()), s.log.State())
}

// verifiedNodes removes nodes that only gossip knows. Anyone with the gossip key can announce
// nodes in any region and without load, and a participant who is sent to one has to wait until
// the connection to it fails. The members of the Raft configuration have proved their identity
// (see nextChange). Before there is a configuration, all nodes are kept.
func verifiedNodes(v view.Snapshot, self string, servers []consensus.Server) view.Snapshot {
	if len(servers) == 0 {
		return v
	}
	m := membership{servers: servers}
	v.Nodes = slices.DeleteFunc(slices.Clone(v.Nodes), func(n view.Node) bool { return n.Name != self && !m.has(n.Name) })
	return v
}

func withRecordedStates(v view.Snapshot, st *state.State) view.Snapshot {
	var nodes []view.Node
	for i, n := range v.Nodes {
		rec := st.Node(n.Name)
		if rec == nil || rec.GetIncarnation() != n.Incarnation {
			continue // recorded by an earlier incarnation
		}
		if said := view.State(rec.GetState()); said > n.State {
			if nodes == nil {
				nodes = append(nodes, v.Nodes...)
			}
			nodes[i].State = said
		}
	}
	if nodes != nil {
		v.Nodes = nodes
	}
	return v
}

func (s *Service) policyRequest(req Request) policy.Request {
	return policy.Request{
		Room:     req.Room,
		Settings: req.Settings,
		Region:   req.Region,
		Entry:    req.Entry,
		Avoid:    req.Avoid,
		Recent:   s.recentCounts(),
	}
}

func (s *Service) withDefaults(req Request) (Request, error) {
	if req.Room == "" || len(req.Room) > state.MaxName {
		return req, &Error{Kind: meshpb.Error_INVALID, Message: fmt.Sprintf("room name must be 1 to %d bytes", state.MaxName)}
	}
	if req.Entry == "" {
		req.Entry = s.cfg.Self
	}
	return s.limited(req)
}
