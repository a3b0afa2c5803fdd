package agent

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"time"

	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// Mesh is the part of the node that a Service depends on.
type Mesh interface {
	Self() string
	// Room returns a room's record, or nil if the room does not exist. Rooms yields all room records.
	Room(name string) *meshpb.Room
	Rooms() iter.Seq[*meshpb.Room]
	// Open returns a room's record, creating the room if it does not exist. It returns gRPC status errors.
	Open(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error)
	// Describe returns the client-facing description of a room, without participants.
	Describe(record *meshpb.Room) *livekit.Room
	// Participants lists the participants of a room that this node serves. It returns an error if the node has not
	// synced them yet.
	Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error)
	// Remove removes a participant.
	Remove(room, identity string) bool
	// Leads reports whether this node is the Raft leader.
	Leads() bool
	// Peers lists the nodes that are reachable over a link. Send sends a message to one of them.
	Peers() []string
	Send(peer, channel string, msg []byte) error
	// Offer calls Service.Offer on another node.
	Offer(ctx context.Context, node string, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error)
}

// Config configures a Service. All fields are required.
type Config struct {
	Mesh   Mesh
	Shared *shared.Store
	// Verify verifies a worker's token. Mint signs a token for an agent with the same API key.
	Verify func(token string) (*auth.Claims, error)
	Mint   func(key string, c *auth.Claims, ttl time.Duration) (string, error)
	// Report receives the agent_job_started and agent_job_ended events. It must not block.
	Report func(*livekit.WebhookEvent)
	// Info is sent to workers.
	Info  *livekit.ServerInfo
	Now   func() time.Time
	NewID func(prefix string) string
	Log   *slog.Logger
}

// Service serves the workers connected to one node, and assigns the jobs of the rooms for which plan.Asker picks this
// node.
type Service struct {
	meshrpc.UnimplementedAgentsServer
	cfg     Config
	ctx     context.Context // canceled by Close, which also disconnects the workers
	cancel  context.CancelFunc
	running sync.WaitGroup
	wake    chan struct{} // capacity 1

	mu      sync.Mutex // guards the fields below
	closed  bool
	workers map[string]*worker               // local workers, by ID
	lists   map[string][]*meshpb.AgentWorker // workers on other nodes, by node
	asked   map[string]string                // ID of the worker being offered a job, by job key
	refused map[string]map[string]time.Time  // time of each refusal, by job key and worker ID
	left    []*livekit.WebhookEvent          // agent departures, queued for the next pass

	// The fields below are owned by the loop goroutine.
	observed      map[string]observation // last observed state of each run, by job key
	lastSync      time.Time              // when syncJobs last ran
	orphans       map[string]time.Time   // when each room was first missing from the Raft state, by SID
	lastBroadcast []byte                 // the worker list last sent to other nodes
}

// Protocol is the version of the worker protocol.
const Protocol = 1

func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, wake: make(chan struct{}, 1), workers: make(map[string]*worker), lists: make(map[string][]*meshpb.AgentWorker),
		asked: make(map[string]string), refused: make(map[string]map[string]time.Time),
		observed: make(map[string]observation), orphans: make(map[string]time.Time),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	cfg.Shared.Watch(jobPrefix, func(string, []byte) { s.Wake() })
	cfg.Shared.Watch(dispatchPrefix, func(string, []byte) { s.Wake() })
	return s
}

func (s *Service) Start() { s.running.Go(s.loop) }

// Wake schedules a reconciliation pass. It never blocks.
func (s *Service) Wake() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

const (
	// passInterval is the interval between periodic passes. They pick up participants on other nodes and expired
	// timeouts, neither of which calls Wake.
	passInterval = time.Second
	// passPause is the pause after each pass, so that a burst of changes is handled in a few passes.
	passPause = 200 * time.Millisecond
)

func (s *Service) loop() {
	tick := time.NewTicker(passInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.wake:
		case <-tick.C:
		}
		s.reconcile()
		select {
		case <-s.ctx.Done():
		case <-time.After(passPause):
		}
	}
}

// Event receives a room event. It never blocks.
func (s *Service) Event(e *livekit.WebhookEvent) {
	if e.Participant.GetKind() == livekit.ParticipantInfo_AGENT && e.Participant.State == livekit.ParticipantInfo_DISCONNECTED {
		s.mu.Lock()
		s.left = append(s.left, e)
		s.mu.Unlock()
	}
	s.Wake()
}

// Close disconnects the workers so that they reconnect to other nodes, and waits for all goroutines to exit.
func (s *Service) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.running.Wait()
}
