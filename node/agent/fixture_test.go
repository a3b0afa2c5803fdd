package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	"maille/node/feature"
	"maille/node/store/storetest"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

const secret = "a-secret-for-tests-of-32-bytes-or-more"

// fixture runs Services on a clustertest.Network. All nodes see the same participants. Use it in a synctest bubble.
type fixture struct {
	t    *testing.T
	net  *clustertest.Network
	dir  string
	log  slog.Handler
	keys *auth.Verifier
	// configure changes the dependencies of the nodes that are started afterwards.
	configure  func(*feature.Deps)
	workers    []*fakeWorker
	dispatches map[string]string // room name, by dispatch ID

	mu           sync.Mutex // guards the fields below
	ids          int
	nodes        map[string]*member
	rooms        map[string]*meshpb.Room
	participants map[string]map[string]*livekit.ParticipantInfo // by room and identity
	agents       map[string]*fakeWorker                         // by identity
	events       []*livekit.WebhookEvent                        // job events
}

// member is a running node. It implements the methods of feature.Rooms that a Service uses.
type member struct {
	feature.Rooms
	w      *fixture
	node   *clustertest.Node
	deps   feature.Deps
	agents *Service

	mu    sync.Mutex // guards conns
	conns map[string]*grpc.ClientConn
}

func newFixture(t *testing.T, names ...string) *fixture {
	w := &fixture{
		t: t, net: storetest.Network(t), dir: t.TempDir(), log: slog.DiscardHandler, dispatches: make(map[string]string),
		nodes: make(map[string]*member), rooms: make(map[string]*meshpb.Room),
		participants: make(map[string]map[string]*livekit.ParticipantInfo), agents: make(map[string]*fakeWorker),
		keys: &auth.Verifier{Keys: map[string]string{"key": secret, "meet": secret}}, configure: func(*feature.Deps) {},
	}
	if os.Getenv("SCENARIO_LOG") != "" {
		w.log = slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})
	}
	for _, name := range names {
		w.start(name)
	}
	return w
}

func (w *fixture) shutdown() {
	for _, p := range w.workers {
		p.kill()
	}
	for m := w.any(0); m != nil; m = w.any(0) {
		w.kill(m.node.Name)
	}
}

func (w *fixture) newID(prefix string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ids++
	return fmt.Sprintf("%s%d", prefix, w.ids)
}

// start starts a new node or restarts a killed one.
func (w *fixture) start(name string) {
	m := &member{w: w, node: w.net.Add(name), conns: make(map[string]*grpc.ClientConn)}
	m.deps = feature.Deps{
		Log: slog.New(w.log).With("node", name), ServerInfo: new(livekit.ServerInfo), Cluster: m.node.Cluster, Raft: m.node,
		Store: storetest.Open(w.t, m.node, w.dir), Rooms: m, Events: new(feature.Events), Keys: w.keys, Verify: w.keys.Verify,
		API: func(map[string]api.Method) {}, HTTP: http.NewServeMux(), RPC: m, Conn: m.conn,
	}
	w.configure(&m.deps)
	m.deps.Events.Subscribe(w.report)
	var err error
	if m.agents, err = New(m.deps); err != nil {
		w.t.Fatal(err)
	}
	m.node.Start()
	m.agents.Start()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[name] = m
}

func (w *fixture) report(e *livekit.WebhookEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if e.Job != nil {
		w.events = append(w.events, e)
	}
}

// kill stops a node without notifying its peers.
func (w *fixture) kill(name string) {
	m := w.node(name)
	if m == nil {
		return
	}
	w.mu.Lock()
	delete(w.nodes, name)
	w.mu.Unlock()
	w.net.Stop(name)
	if err := errors.Join(m.agents.Close(), m.deps.Store.Close()); err != nil {
		w.t.Error(err)
	}
	for _, conn := range m.conns {
		_ = conn.Close()
	}
}

func (w *fixture) node(name string) *member {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

// any returns the nth live node, or nil.
func (w *fixture) any(n int) *member {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.nodes) == 0 {
		return nil
	}
	return w.nodes[slices.Sorted(maps.Keys(w.nodes))[n%len(w.nodes)]]
}

// offerMethod carries the gRPC method Agents.Offer over the fake network.
const offerMethod cluster.Method[*meshpb.AgentOffer, *meshpb.AgentAnswer] = meshrpc.Agents_Offer_FullMethodName

// RegisterService implements grpc.ServiceRegistrar.
func (m *member) RegisterService(_ *grpc.ServiceDesc, server any) {
	offerMethod.Serve(m.node.Cluster, func(ctx context.Context, _ cluster.Scope, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
		return server.(meshrpc.AgentsServer).Offer(ctx, o)
	})
}

// conn returns a gRPC client that never dials, because its interceptor handles all calls.
func (m *member) conn(node string) (_ *grpc.ClientConn, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.conns[node] == nil {
		m.conns[node], err = grpc.NewClient("passthrough:///"+node, grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithUnaryInterceptor(func(ctx context.Context, _ string, offer, out any, _ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
				answer, err := offerMethod.Call(ctx, m.node.Cluster, node, cluster.Scope{}, offer.(*meshpb.AgentOffer))
				proto.Merge(out.(proto.Message), answer)
				return err
			}))
	}
	return m.conns[node], err
}

func (m *member) Room(name string) *meshpb.Room { return m.node.State().Room(name) }

func (m *member) Create(_ context.Context, name string, _ *livekit.RoomConfiguration) (*meshpb.Room, error) {
	return m.w.open(name, m.node.Name), nil
}

func (m *member) Participants(r *meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	return slices.Collect(maps.Values(m.w.participants[r.Name])), nil
}

func (m *member) Remove(room, identity string) bool {
	return m.w.leave(room, identity, livekit.DisconnectReason_PARTICIPANT_REMOVED)
}

// open creates a room that the given nodes serve, unless it exists.
func (w *fixture) open(name string, nodes ...string) *meshpb.Room {
	sid := w.newID("RM_")
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rooms[name] == nil {
		for _, node := range nodes {
			w.rooms[name] = w.net.Apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
				Name: name, Sid: sid, Region: node, Node: node,
			}}}).Room
		}
		w.participants[name] = make(map[string]*livekit.ParticipantInfo)
	}
	return w.rooms[name]
}

// close closes a room and removes all its participants.
func (w *fixture) close(name string) {
	w.mu.Lock()
	identities := slices.Collect(maps.Keys(w.participants[name]))
	w.net.Apply(&meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: name, Epoch: w.rooms[name].GetEpoch()}}})
	delete(w.rooms, name)
	w.mu.Unlock()
	for _, identity := range identities {
		w.leave(name, identity, livekit.DisconnectReason_ROOM_CLOSED)
	}
}

// join adds a participant to a room if the room is open.
func (w *fixture) join(room string, p *livekit.ParticipantInfo) bool {
	p.Sid, p.State = w.newID("PA_"), livekit.ParticipantInfo_ACTIVE
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rooms[room] == nil {
		return false
	}
	w.participants[room][p.Identity] = p
	return true
}

// leave removes a participant from a room. One node receives the event.
func (w *fixture) leave(room, identity string, reason livekit.DisconnectReason) bool {
	w.mu.Lock()
	p, record, agent := w.participants[room][identity], w.rooms[room], w.agents[identity]
	delete(w.participants[room], identity)
	w.mu.Unlock()
	if p == nil {
		return false
	}
	if agent != nil {
		agent.ended(identity)
	}
	if m := w.any(0); m != nil && record != nil {
		gone := proto.CloneOf(p)
		gone.State, gone.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, reason
		m.deps.Events.Publish(&livekit.WebhookEvent{Event: "participant_left", Room: &livekit.Room{Name: room, Sid: record.Sid}, Participant: gone})
	}
	return true
}
