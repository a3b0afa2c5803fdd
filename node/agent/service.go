package agent

import (
	"context"
	"net/http"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/store"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// Service serves the workers connected to one node, and assigns the jobs of the rooms for which this node is the
// assigner.
type Service struct {
	// Share wraps the connection of each worker, so that another server can use the worker too. stop is called when the
	// connection has ended. Share can be set until the node starts.
	Share func(r *http.Request, claims *auth.Claims, c Conn) (shared Conn, stop func())

	meshrpc.UnimplementedAgentsServer
	deps       feature.Deps
	serverInfo *livekit.ServerInfo                  // sent to workers
	dispatches *store.Table[*livekit.AgentDispatch] // by room SID and dispatch ID, with a dispatchLabel
	runs       *store.Table[*meshpb.AgentRun]       // by job key, labelled by job ID
	channel    *cluster.Channel                     // carries the worker lists
	builtin    *Builtin                             // nil unless Reserve was called
	unwatch    func()
	ctx        context.Context // canceled by Close, which also disconnects the workers
	cancel     context.CancelFunc
	running    sync.WaitGroup
	wake       chan struct{} // capacity 1
	adding     sync.Mutex    // makes checking the quota and storing a dispatch one step

	mu        sync.Mutex // guards the fields below
	closed    bool
	workers   map[string]*worker               // local workers, by ID
	lists     map[string][]*meshpb.AgentWorker // workers on other nodes, by node
	asked     map[string]string                // ID of the worker being offered a job, by job key
	refused   map[string]map[string]time.Time  // time of each refusal, by job key and worker ID
	left      []*livekit.WebhookEvent          // agent departures, queued for the next pass
	announced []byte                           // the encoded worker list that peers receive; never nil
	warnedAt  time.Time                        // time of the last warning about a failed write

	// The fields below are owned by the loop goroutine.
	observed          map[string]observation // last observed state of each run, by job key
	lastSync          time.Time              // when syncJobs last ran
	orphans           map[string]time.Time   // when each room was first missing from the Raft state, by SID
	suspended         map[string]time.Time   // when each room last caused a panic, by SID
	decodedRuns       decodeCache[*meshpb.AgentRun]
	decodedDispatches decodeCache[*livekit.AgentDispatch]
	configured        map[*meshpb.Room][]*livekit.AgentDispatch // results of jobplan.Configured in the last pass
}

var _ interface {
	feature.Feature
	feature.Starter
} = (*Service)(nil)

// protocol is the version of the worker protocol. SDKs send CreateJobTokenRequest only from version 2.
const protocol = 2

// New registers the /agent endpoint, the AgentDispatchService API and the Agents gRPC service.
func New(d feature.Deps) (*Service, error) {
	s := &Service{
		deps: d, serverInfo: &livekit.ServerInfo{AgentProtocol: protocol}, unwatch: func() {}, announced: []byte{},
		dispatches: store.NewTable(d.Store, dispatchKind, func(a *livekit.AgentDispatch) []string { return []string{dispatchLabel(a.Room, a.AgentName)} }),
		runs:       store.NewTable(d.Store, runKind, func(run *meshpb.AgentRun) []string { return []string{run.Job.GetId()} }),
		wake:       make(chan struct{}, 1), workers: make(map[string]*worker), lists: make(map[string][]*meshpb.AgentWorker),
		asked: make(map[string]string), refused: make(map[string]map[string]time.Time), observed: make(map[string]observation),
		suspended: make(map[string]time.Time),
	}
	proto.Merge(s.serverInfo, d.ServerInfo)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.channel = d.Cluster.OpenChannel(cluster.ChannelConfig{Name: channelName, Up: s.queueWorkers, Encode: s.encodeWorkers, Receive: s.receiveWorkers})
	changed := func(string) { s.schedulePass() }
	s.runs.Watch(changed)
	s.dispatches.Watch(changed)
	d.Cluster.OnChange(changed)
	d.Events.Subscribe(s.handleEvent)
	d.HTTP.Handle("/agent", s)
	d.API(s.methods())
	meshrpc.RegisterAgentsServer(d.RPC, s)
	return s, nil
}

// Start starts assigning jobs.
func (s *Service) Start() {
	s.unwatch = sync.OnceFunc(s.deps.Raft.Watch(func(*state.State) { s.schedulePass() }))
	s.deps.Faults.Loop(s.ctx, &s.running, "agents", s.loop)
}

// schedulePass schedules a reconciliation pass. It never blocks.
func (s *Service) schedulePass() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

const (
	// passInterval is the interval between periodic passes. They pick up participants on other nodes and expired
	// timeouts, neither of which calls schedulePass.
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

// handleEvent receives a room event. It never blocks.
func (s *Service) handleEvent(e *livekit.WebhookEvent) {
	if e.Participant.GetKind() == livekit.ParticipantInfo_AGENT && e.Participant.State == livekit.ParticipantInfo_DISCONNECTED {
		s.mu.Lock()
		s.left = append(s.left, e)
		s.mu.Unlock()
	}
	s.schedulePass()
}

// Close disconnects the workers so that they reconnect to other nodes, and waits for all goroutines to exit.
func (s *Service) Close() error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.unwatch()
	s.running.Wait()
	return nil
}
