package agent

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// cluster is a simulated cluster of Services in which links can be cut and nodes can be killed. All nodes see the same
// Raft state and room membership. It runs in a synctest bubble.
type cluster struct {
	mu           sync.Mutex // guards the fields below
	ids          int
	nodes        map[string]*member
	disks        map[string]*shared.Store // by node; they survive a node restart
	cut          map[string]bool          // keyed by "a b", with the names sorted
	rooms        map[string]*meshpb.Room
	participants map[string]map[string]*livekit.ParticipantInfo // by room and identity
	agents       map[string]*fakeWorker                         // by identity
	events       []*livekit.WebhookEvent                        // job events
}

// member is a simulated node. Its inbox delivers messages in order after linkDelay.
type member struct {
	w      *cluster
	name   string
	shared *shared.Store
	agents *Service
	inbox  chan envelope
	done   sync.WaitGroup
}

type envelope struct {
	at      time.Time
	from    string
	channel string
	msg     []byte
}

const linkDelay = 20 * time.Millisecond

func newCluster(names ...string) *cluster {
	w := &cluster{
		nodes: make(map[string]*member), disks: make(map[string]*shared.Store), cut: make(map[string]bool), rooms: make(map[string]*meshpb.Room),
		participants: make(map[string]map[string]*livekit.ParticipantInfo), agents: make(map[string]*fakeWorker),
	}
	for _, name := range names {
		w.disks[name], _ = shared.Open(shared.Config{
			Self: name, Now: time.Now, Log: slog.New(slog.DiscardHandler), Peers: func() []string { return w.linked(name) },
			Send: func(peer string, msg []byte) error { return w.send(name, peer, shared.Channel, msg) },
		})
		w.start(name)
	}
	return w
}

func pair(a, b string) string { return min(a, b) + " " + max(a, b) }

func (w *cluster) newID(prefix string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ids++
	return fmt.Sprintf("%s%d", prefix, w.ids)
}

// start starts a new node or restarts a killed one.
func (w *cluster) start(name string) {
	m := &member{w: w, name: name, shared: w.disks[name], inbox: make(chan envelope, 1<<16)}
	log := slog.New(slog.DiscardHandler)
	if os.Getenv("SCENARIO_LOG") != "" {
		log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug})).With("node", name)
	}
	v := &auth.Verifier{Keys: map[string]string{"key": "a-secret-for-tests-of-32-bytes-or-more"}}
	m.agents = New(Config{
		Mesh: m, Shared: m.shared, Verify: v.Verify, Mint: v.Mint, Info: new(livekit.ServerInfo), Now: time.Now, NewID: w.newID, Log: log,
		Report: w.report,
	})
	m.done.Go(m.deliver)
	w.mu.Lock()
	w.nodes[name] = m
	w.mu.Unlock()
	m.agents.Start()
	for _, peer := range m.Peers() {
		w.linkUp(name, peer)
	}
}

func (w *cluster) report(e *livekit.WebhookEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, e)
}

func (w *cluster) linkUp(a, b string) {
	for _, p := range [][2]string{{a, b}, {b, a}} {
		if m := w.node(p[0]); m != nil {
			m.shared.LinkUp(p[1])
			m.agents.LinkUp(p[1])
		}
	}
}

// kill stops a node without notifying its peers.
func (w *cluster) kill(name string) {
	m := w.node(name)
	if m == nil {
		return
	}
	w.mu.Lock()
	delete(w.nodes, name)
	close(m.inbox)
	w.mu.Unlock()
	m.agents.Close()
	m.done.Wait()
}

func (w *cluster) linked(self string) (out []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.nodes {
		if name != self && w.nodes[self] != nil && !w.cut[pair(self, name)] {
			out = append(out, name)
		}
	}
	return out
}

func (w *cluster) send(from, to, channel string, msg []byte) error {
	linked := slices.Contains(w.linked(from), to)
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.nodes[to]; m != nil && linked {
		m.inbox <- envelope{time.Now().Add(linkDelay), from, channel, msg}
		return nil
	}
	return errors.New("no link")
}

// sever cuts the link between two nodes.
func (w *cluster) sever(a, b string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if a != b {
		w.cut[pair(a, b)] = true
	}
}

func (w *cluster) heal(a, b string) {
	w.mu.Lock()
	was := w.cut[pair(a, b)]
	delete(w.cut, pair(a, b))
	w.mu.Unlock()
	if was {
		w.linkUp(a, b)
	}
}

func (w *cluster) node(name string) *member {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

// any returns the nth live node, or nil.
func (w *cluster) any(n int) *member {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.nodes) == 0 {
		return nil
	}
	return w.nodes[slices.Sorted(maps.Keys(w.nodes))[n%len(w.nodes)]]
}

func (m *member) deliver() {
	for l := range m.inbox {
		time.Sleep(time.Until(l.at))
		if !slices.Contains(m.Peers(), l.from) {
			continue
		}
		if l.channel == Channel {
			m.agents.Receive(l.from, l.msg)
		} else {
			m.shared.Receive(l.from, l.msg)
		}
	}
}

// The following methods implement Mesh.

func (m *member) Self() string { return m.name }

func (m *member) Peers() []string { return m.w.linked(m.name) }

func (m *member) Send(peer, channel string, msg []byte) error {
	return m.w.send(m.name, peer, channel, msg)
}

func (m *member) Offer(ctx context.Context, node string, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
	time.Sleep(linkDelay)
	to := m.w.node(node)
	if to == nil || !slices.Contains(m.Peers(), node) {
		return nil, errors.New("no link")
	}
	a, err := to.agents.Offer(ctx, proto.CloneOf(o))
	time.Sleep(linkDelay)
	if !slices.Contains(m.Peers(), node) {
		return nil, errors.New("no link")
	}
	return a, err
}

func (m *member) Leads() bool { return m.w.any(0) == m }

func (m *member) Room(name string) *meshpb.Room {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	return m.w.rooms[name]
}

func (m *member) Rooms() iter.Seq[*meshpb.Room] {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	return slices.Values(slices.Collect(maps.Values(m.w.rooms)))
}

func (m *member) Open(_ context.Context, name string, _ *livekit.RoomConfiguration) (*meshpb.Room, error) {
	return m.w.open(name, m.name), nil
}

func (m *member) Describe(r *meshpb.Room) *livekit.Room {
	return &livekit.Room{Name: r.Name, Sid: r.Sid}
}

func (m *member) Participants(r *meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	m.w.mu.Lock()
	defer m.w.mu.Unlock()
	return slices.Collect(maps.Values(m.w.participants[r.Name])), nil
}

func (m *member) Remove(room, identity string) bool {
	return m.w.leave(room, identity, livekit.DisconnectReason_PARTICIPANT_REMOVED)
}

// open creates a room.
func (w *cluster) open(name string, nodes ...string) *meshpb.Room {
	sid := w.newID("RM_")
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.rooms[name] == nil {
		w.rooms[name] = &meshpb.Room{Name: name, Sid: sid, Serving: map[string]*meshpb.NodeList{"here": {Nodes: nodes}}}
		w.participants[name] = make(map[string]*livekit.ParticipantInfo)
	}
	return w.rooms[name]
}

// close closes a room and removes all its participants.
func (w *cluster) close(name string) {
	w.mu.Lock()
	identities := slices.Collect(maps.Keys(w.participants[name]))
	delete(w.rooms, name)
	w.mu.Unlock()
	for _, identity := range identities {
		w.leave(name, identity, livekit.DisconnectReason_ROOM_CLOSED)
	}
}

// join adds a participant to a room if the room is open.
func (w *cluster) join(room string, p *livekit.ParticipantInfo) bool {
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
func (w *cluster) leave(room, identity string, reason livekit.DisconnectReason) bool {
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
		m.agents.Event(&livekit.WebhookEvent{Event: "participant_left", Room: &livekit.Room{Name: room, Sid: record.Sid}, Participant: gone})
	}
	return true
}
