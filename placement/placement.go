// Package placement decides which node serves each participant. If the room is already served in the participant's
// region, any node can answer from the replicated state. All other requests go to the Raft leader, relayed through
// another node if necessary. While there is no leader, the node that a participant connected to opens new rooms
// provisionally and commits them later.
//
// The first participant in a room, or the first from a region, therefore waits until a majority of the Raft voters have
// written to disk. So does one whose region's nodes are busy or about to restart.
//
// A node that forwards a request to the leader responds only after it has applied the result locally. This gives
// read-your-writes consistency to a backend that sends its next request to the same node.
//
// The leader also maintains the cluster: it chooses the Raft voters, closes empty rooms, and removes dead nodes. It
// spreads up to five voters over the regions. Election timeouts grow with the RTT between voters, so a region that is
// over 50 ms farther from the other nodes than the most central one has a voter only if there are too few other regions
// (policy/remote.go).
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

	"golang.org/x/sync/semaphore"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Request is a request to assign a participant to a node.
type Request struct {
	Room   string
	Region string // the participant's region; "" means the region of Entry
	// Settings apply if the room has to be created, and may be nil. Their allowed regions are enforced for an existing
	// room too.
	Settings *meshpb.RoomSettings
	Entry    string   // node that the participant connected to; "" means this node
	Avoid    []string // nodes that just failed to serve the participant
	Sid      string   // SID to use if the room is created; usually "", which generates a random one
	// FormerSid is the room from which a client is reconnecting. If the leader knows that it was deleted, the request fails
	// with ErrNotFound. A provisional room gets this SID, so that a deletion of which this node learns later applies to it.
	FormerSid string
	// DeletedSid is a deleted room that this node's Raft state may still contain. Its record is ignored.
	DeletedSid string
	// Existing makes the request fail with ErrNotFound instead of creating the room.
	Existing bool
	// Provisional allows the room to be opened on Entry without a quorum. The caller is responsible for opening it
	// there.
	Provisional bool
	// SkipLeader makes this node handle a join to an existing room locally and commit the assignment later. It is used
	// when a participant's node has failed and the leader is unresponsive. The failed node may have been the leader,
	// and electing a new one takes 2 s.
	SkipLeader bool
	// Resume falls back to the SkipLeader behaviour as soon as a call to the leader fails. Clients can reconnect before
	// the leader's failure is detected, in which case SkipLeader is not set.
	Resume bool

	knownSid string // takes the place of an empty FormerSid at the leader; see joinOnce
}

// Assignment is the result of a Request. Record is shared and must not be modified. Epoch is 0 if the room is
// provisional, meaning that there was no quorum to create it.
type Assignment struct {
	Room    string
	Sid     string
	Epoch   uint64
	Node    string // node that serves the participant
	Region  string // region of Node
	Created bool   // whether this request created the room
	// Unrecorded is true if the assignment of the room to Node could not be committed because there is no quorum. The
	// assignment is committed later.
	Unrecorded bool
	Record     *meshpb.Room

	index uint64 // log index at which the leader read Record; 0 if Record was read locally
}

// Log is the subset of consensus.Consensus that a Service uses.
type Log interface {
	Incarnation() string
	State() *state.State
	Apply(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error)
	Applied() uint64
	Settle(ctx context.Context) error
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

// Forwarder sends requests to the Placement service of another node. It must convert its errors with FromStatus. GRPC
// returns an implementation.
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

	// Rooms returns the number of participants in each room on this node. Rooms that are assigned to this node but
	// missing from the result are reported as empty.
	Rooms func() []*meshpb.RoomReport
	// Provisional returns the records of the rooms on this node that were opened without a quorum. They are committed
	// as soon as there is a leader. A nil func means that there are none.
	Provisional func() []*meshpb.Room
	// Regions returns the regions to which the configuration restricts a room, or nil if all regions are allowed. The
	// func itself may be nil.
	Regions func(room string) []string
	// Peer returns the authenticated name of a gRPC caller. The leader uses it to check that a node reports only for
	// itself. If Peer is nil, the check is skipped.
	Peer func(ctx context.Context) string
	// BootstrapExpect is the number of nodes required to bootstrap a new cluster. If it is 0, this node never
	// bootstraps one.
	BootstrapExpect int

	Now    func() time.Time // defaults to time.Now
	NewSid func() string    // defaults to a random SID
	Logger *slog.Logger
}

// Service is the placement service of one node. Its methods may be called from any goroutine.
type Service struct {
	cfg          Config
	log          Log
	now          func() time.Time
	logger       *slog.Logger
	decisions    decisionLocks
	guards       guardLocks
	observations observations
	promise      promise
	// largeWrite holds a token while the leader commits the settings of a large room; see propose.
	largeWrite chan struct{}
	// updates is a read-write lock for the leader's UpdateRoom commands; see propose.
	updates  *semaphore.Weighted
	stopping atomic.Bool // set by Resign
	draining atomic.Bool // the latest call of SetState asked for it
	// waiting holds the reason why this node is not in a cluster yet. It is nil once the node has joined.
	waiting atomic.Pointer[string]
	// unverified tracks new nodes that failed identity verification. Only leadLoop uses it.
	unverified map[string]failedAttempt

	mu      sync.Mutex
	recent  placementCounts              // guarded by mu; participants recently placed by this node
	pending map[string]pendingAssignment // guarded by mu; by room: assignments to commit once there is a quorum
	// expiring holds the rooms that the leader could close because of this node's last report; see KeepOpen.
	expiring map[string]bool // guarded by mu
	// unreachable is the last leader that this node could not reach.
	unreachable string // guarded by mu
}

// pendingAssignment is an assignment of a room to a node that has not been committed to Raft yet.
type pendingAssignment struct {
	epoch              uint64
	room, region, node string
}

// maxPending limits the number of queued assignments. Assignments beyond the limit are committed when the serving node
// sends its next report.
const maxPending = 4096

// New returns a Service. The caller must call Run for it to operate.
func New(cfg Config) (*Service, error) {
	if cfg.Self == "" || cfg.Log == nil || cfg.View == nil || cfg.Forward == nil {
		return nil, errors.New("placement: Self, Log, View and Forward are required")
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.NewSid == nil {
		// Clients do not parse room SIDs. This format matches LiveKit's.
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
		largeWrite:   make(chan struct{}, 1),
		updates:      semaphore.NewWeighted(exclusive),
		unverified:   map[string]failedAttempt{},
		pending:      map[string]pendingAssignment{},
	}, nil
}

// Explain returns each node's placement cost for a request, as seen by this node.
func (s *Service) Explain(req Request) []policy.Row {
	req, _ = s.applyRegionLimits(req) // cannot fail, because no access token restricts the regions
	return policy.Explain(s.View(), s.log.State().Room(req.Room), s.policyRequest(req))
}

// View returns the gossip view without unverified nodes. If an operator has drained a node, the state recorded in Raft
// overrides the state from gossip, unless the node itself advertises a more restrictive state.
func (s *Service) View() view.Snapshot {
	return withRecordedStates(verifiedNodes(s.cfg.View(), s.cfg.Self, s.log.Servers()), s.log.State())
}

// verifiedNodes filters out nodes that are known only through gossip. Anyone with the gossip key can announce idle
// nodes in any region, and a participant sent to such a node has to wait for the connection to fail. Members of the
// Raft configuration have proved their identity (see nextChange). If there is no configuration yet, all nodes are kept.
func verifiedNodes(v view.Snapshot, self string, servers []consensus.Server) view.Snapshot {
	if len(servers) == 0 {
		return v
	}
	verified := make(map[string]bool, len(servers))
	for _, s := range servers {
		verified[s.Name] = true
	}
	v.Nodes = slices.DeleteFunc(slices.Clone(v.Nodes), func(n view.Node) bool { return n.Name != self && !verified[n.Name] })
	return v
}

func withRecordedStates(v view.Snapshot, st *state.State) view.Snapshot {
	var nodes []view.Node
	for i, n := range v.Nodes {
		rec := st.Node(n.Name)
		if rec == nil || rec.GetIncarnation() != n.Incarnation {
			continue // no record for the node's current incarnation
		}
		if recorded := view.State(rec.GetState()); recorded > n.State {
			if nodes == nil {
				nodes = append(nodes, v.Nodes...)
			}
			nodes[i].State = recorded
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
	return s.applyRegionLimits(req)
}
