package room

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/auth"
	"maille/node/room/liveness"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// testNetwork queues messages between nodes until the test delivers them. Its clock advances only when it is read or
// when the test advances it explicitly.
type testNetwork struct {
	mu     sync.Mutex // guards the fields below
	queues map[[2]string][][]byte
	cut    map[[2]string]bool // disconnected node pairs, stored in both directions
	full   map[[2]string]bool // directions whose channel refuses messages although the link is up
	now    time.Time
	ahead  time.Duration
}

// future returns a later time on every call, far enough ahead that all batched updates are due.
func (p *testNetwork) future() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ahead += time.Hour
	return p.now.Add(p.ahead)
}

func (p *testNetwork) advance(d time.Duration) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now = p.now.Add(d)
	return p.now
}

// clusterNode is one node of a test cluster. Its clock is skewed.
type clusterNode struct {
	loneNode
	name    string
	skew    time.Duration
	network *testNetwork
}

func (f *clusterNode) Self() string                     { return f.name }
func (f *clusterNode) Region() string                   { return f.name }
func (f *clusterNode) RegionOf(n string) string         { return n }
func (f *clusterNode) Draining(string) bool             { return false }
func (f *clusterNode) Standbys(*meshpb.Room) []string   { return nil }
func (f *clusterNode) Responsive(node string) bool      { return f.Linked(node) }
func (f *clusterNode) Gateways(nodes []string) []string { return nodes }
func (f *clusterNode) Linked(n string) bool {
	f.network.mu.Lock()
	defer f.network.mu.Unlock()
	return !f.network.cut[[2]string{f.name, n}]
}

func (f *clusterNode) ICEServers(*auth.Claims) []*livekit.ICEServer {
	return []*livekit.ICEServer{{Urls: []string{"turn:turn.example.org:3478"}}}
}
func (f *clusterNode) Now() time.Time { return f.network.advance(time.Microsecond).Add(f.skew) }
func (f *clusterNode) Send(node, _ string, msg []byte) error {
	f.network.mu.Lock()
	defer f.network.mu.Unlock()
	pair := [2]string{f.name, node}
	if f.network.cut[pair] {
		return errors.New("no session")
	}
	if f.network.full[pair] {
		return errors.New("channel full")
	}
	f.network.queues[pair] = append(f.network.queues[pair], msg)
	return nil
}

// testCluster is a cluster of three nodes that serve one room.
type testCluster struct {
	t         failer
	network   *testNetwork
	rooms     map[string]*Room
	wg        sync.WaitGroup
	sids      map[string]string // latest session sid by identity
	sockets   map[string]*clientSocket
	done      map[string]chan struct{} // closed when the socket's session has ended
	observers map[string]*clientSocket
}

var nodeNames = []string{"brest", "lyon", "paris"}

func newTestCluster(t failer, engine *rtc.Engine) *testCluster {
	l := &testCluster{
		t: t, network: &testNetwork{queues: make(map[[2]string][][]byte), cut: make(map[[2]string]bool), full: make(map[[2]string]bool), now: time.Unix(1e9, 0)}, rooms: make(map[string]*Room),
		sids: make(map[string]string), sockets: make(map[string]*clientSocket), done: make(map[string]chan struct{}), observers: make(map[string]*clientSocket),
	}
	serving := make(map[string]*meshpb.NodeList)
	for _, name := range nodeNames {
		serving[name] = &meshpb.NodeList{Nodes: []string{name}}
	}
	for i, name := range nodeNames {
		env := &clusterNode{loneNode: loneNode{engine: engine}, name: name, skew: time.Duration(i-1) * 5 * time.Second, network: l.network}
		l.rooms[name] = New(env, &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Serving: serving, Settings: new(meshpb.RoomSettings)}, slog.New(slog.DiscardHandler))
		l.rooms[name].capacity.decided.Store(true) // so that joins do not wait for undelivered reports
	}
	for _, name := range nodeNames {
		l.observers[name] = l.enter(name, "observer-"+name, nil)
	}
	l.settle()
	return l
}

// enter starts a session and waits for the first message to the client.
func (l *testCluster) enter(node, identity string, change func(*signal.Join)) *clientSocket {
	j := &signal.Join{
		Room: "standup", Identity: identity, Name: identity, AutoSubscribe: true,
		Client: &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Protocol: 17},
		Claims: &auth.Claims{Identity: identity, Video: &auth.Grants{RoomJoin: true, Room: "standup"}},
	}
	if change != nil {
		change(j)
	}
	d, done := newSocket(), make(chan struct{})
	l.wg.Go(func() {
		defer close(done)
		_ = l.rooms[node].NewSession(j).Run(context.Background(), d)
		d.Close(0, "")
	})
	first := d.await(l.t, "first message", func(*livekit.SignalResponse) bool { return true })
	if join := first.GetJoin(); join != nil {
		l.sids[identity] = join.Participant.Sid
	}
	if first.GetLeave() == nil {
		l.sockets[identity], l.done[identity] = d, done
	}
	return d
}

// leave sends a leave request if the socket is open.
func (d *clientSocket) leave() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return
	}
	select {
	case d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: new(livekit.LeaveRequest)}}:
	default:
	}
}

// deliver delivers one queued message between a pair of nodes. It returns false if the queue is empty.
func (l *testCluster) deliver(pair [2]string) bool {
	l.network.mu.Lock()
	queue := l.network.queues[pair]
	var msg []byte
	if len(queue) > 0 {
		msg, l.network.queues[pair] = queue[0], queue[1:]
	}
	l.network.mu.Unlock()
	if msg == nil {
		return false
	}
	l.rooms[pair[1]].Receive(pair[0], msg)
	return true
}

// cut disconnects two nodes and drops the messages in flight between them.
func (l *testCluster) cut(a, b string) {
	l.network.mu.Lock()
	for _, pair := range [][2]string{{a, b}, {b, a}} {
		l.network.cut[pair] = true
		delete(l.network.queues, pair)
	}
	l.network.mu.Unlock()
	l.rooms[a].LinkChanged(b)
	l.rooms[b].LinkChanged(a)
	l.flush()
}

// heal reconnects two nodes if they are disconnected.
func (l *testCluster) heal(a, b string) {
	l.network.mu.Lock()
	was := l.network.cut[[2]string{a, b}]
	delete(l.network.cut, [2]string{a, b})
	delete(l.network.cut, [2]string{b, a})
	l.network.mu.Unlock()
	if was {
		l.rooms[a].LinkChanged(b)
		l.rooms[b].LinkChanged(a)
		l.flush()
	}
}

// fill makes the channel from one node to another refuse messages until drain is called.
func (l *testCluster) fill(from, to string) {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	l.network.full[[2]string{from, to}] = true
}

// drain makes all channels accept messages again, and runs one tick so that the rooms detect the change.
func (l *testCluster) drain() {
	l.network.mu.Lock()
	clear(l.network.full)
	l.network.mu.Unlock()
	for _, r := range l.rooms {
		_ = r.call(r.exchange.Tick)
	}
}

// flush waits until every room has processed its queued events.
func (l *testCluster) flush() {
	for _, r := range l.rooms {
		_ = r.call(func() {})
	}
}

// settle delivers messages until all queues are empty, then sends clients all batched updates.
func (l *testCluster) settle() {
	for _, r := range l.rooms {
		_ = r.call(r.Sessions.expire)
	}
	for more := true; more; {
		more = false
		for _, from := range nodeNames {
			_ = l.rooms[from].call(func() {})
			for _, to := range nodeNames {
				for from != to && l.deliver([2]string{from, to}) {
					more = true
				}
			}
		}
	}
	for _, r := range l.rooms {
		_ = r.call(func() {
			r.updates.send(r.participantView.Due(l.network.future()))
		})
	}
}

// expireMigrations ends the wait for the new nodes of migrated and absent members, as later ticks do.
func (l *testCluster) expireMigrations() {
	for _, r := range l.rooms {
		_ = r.call(func() {
			r.apply(r.roster.Expire(r.env.Now()))
			r.apply(r.roster.Expire(r.env.Now().Add(takeoverTimeout)))
			r.updates.send(r.participantView.Overdue(l.network.future()))
		})
	}
	l.settle()
}

func (l *testCluster) close() {
	for _, r := range l.rooms {
		r.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
	}
	l.wg.Wait()
}

// describe formats a roster as a string, for comparison.
func describe(r *roster.Roster) (out string) {
	for _, m := range r.Members() {
		out += fmt.Sprintf("%s=%s@%s/%d ", m.Info.Identity, m.Info.Sid, m.Node, m.Version)
	}
	return out
}

// check verifies the invariants of a settled cluster: each identity has one live session, all rosters are equal, and
// clients agree with the roster.
func (l *testCluster) check() {
	at := make(map[string]string)
	rosters := make(map[string]string)
	var wrong []string // Fatalf must not be called from a room's loop
	for _, name := range nodeNames {
		r := l.rooms[name]
		_ = r.call(func() {
			for id, p := range r.local {
				if other := at[id]; other != "" {
					wrong = append(wrong, fmt.Sprintf("%s lives on %s and on %s", id, other, name))
				}
				at[id] = name
				if m := r.roster.Get(id); m == nil || m.Node != name || m.Info.Sid != p.info.Sid {
					wrong = append(wrong, fmt.Sprintf("%s is on %s, whose roster has %v", id, name, m))
				}
			}
			rosters[name] = describe(r.roster)
		})
	}
	if wrong != nil {
		l.t.Fatalf("%s", strings.Join(wrong, "\n"))
	}
	for _, name := range nodeNames[1:] {
		if rosters[name] != rosters[nodeNames[0]] {
			l.t.Fatalf("rosters differ:\n%s\n%s", rosters[nodeNames[0]], rosters[name])
		}
	}
	for name, d := range l.observers {
		r, want := l.rooms[name], make(map[string]string)
		_ = r.call(func() {
			for _, info := range r.participantView.Others("observer-" + name) {
				want[info.Identity] = fmt.Sprint(info.Sid, " ", info.Version, " ", r.roster.Get(info.Identity).Node)
			}
		})
		got := d.view()
		delete(got, "observer-"+name)
		if diff := cmp.Diff(want, got); diff != "" {
			l.t.Fatalf("the view of a client on %s differs from the roster:\n%s", name, diff)
		}
	}
}

// view returns the participants known to a client that applies updates as livekit-client does, ignoring older versions
// of a known session.
func (d *clientSocket) view() map[string]string {
	d.mu.Lock()
	defer d.mu.Unlock()
	known := make(map[string]*livekit.ParticipantInfo)
	for _, m := range d.received {
		for _, p := range append(m.GetJoin().GetOtherParticipants(), m.GetUpdate().GetParticipants()...) {
			old := known[p.Identity]
			switch {
			case p.State == livekit.ParticipantInfo_DISCONNECTED:
				delete(known, p.Identity)
			case old == nil || old.Sid != p.Sid || old.Version <= p.Version:
				known[p.Identity] = p
			}
		}
	}
	out := make(map[string]string)
	for id, p := range known {
		out[id] = fmt.Sprint(p.Sid, " ", p.Version, " ", livekit.NodeOf(p))
	}
	return out
}

func testEngine(t testing.TB) *rtc.Engine {
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	engine, err := rtc.NewEngine(rtc.Config{UDP: udp, HostIPs: []net.IP{net.IPv4(127, 0, 0, 1)}, AllowLoopback: true, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := engine.Close(); err != nil {
			t.Error(err)
		}
	})
	return engine
}

// resume resumes the identity's current session on the given node.
func (l *testCluster) resume(node, who string) {
	l.enter(node, who, func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid, j.SyncState = true, l.sids[who], new(livekit.SyncState)
	})
}

// resumeWithToken resumes using the session claim in the token, which works on nodes that do not know the session.
// withState selects whether the client sends its sync state.
func (l *testCluster) resumeWithToken(node, who string, withState bool) {
	if l.sids[who] == "" {
		return // the identity has no session to resume
	}
	l.enter(node, who, func(j *signal.Join) {
		j.Reconnect, j.ParticipantSid = true, l.sids[who]
		j.Claims.Session = &auth.Session{Room: "RM_1", Sid: l.sids[who], Version: l.versionKnown(who)}
		if withState {
			j.SyncState = new(livekit.SyncState)
		}
	})
}

// versionKnown returns the highest version of its own participant info that a client has received.
func (l *testCluster) versionKnown(who string) (version uint32) {
	d := l.sockets[who]
	if d == nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, m := range d.received {
		version = max(version, m.GetJoin().GetParticipant().GetVersion())
		for _, p := range m.GetUpdate().GetParticipants() {
			if p.Identity == who {
				version = max(version, p.Version)
			}
		}
	}
	return version
}

// change makes a node announce its participant again.
func (l *testCluster) change(node, who string) {
	r := l.rooms[node]
	_ = r.call(func() {
		if p := r.local[who]; p != nil {
			r.announce(p)
		}
	})
}

// A client tries two nodes in turn, and both take over its session before they hear from each other. The clients of the
// node that gives up the session have already seen a higher version.
func TestVersionsAfterConcurrentTakeovers(t *testing.T) {
	l := newTestCluster(t, testEngine(t))
	defer l.close()
	l.enter("lyon", "bob", nil)
	l.settle()
	l.resume("paris", "bob")
	l.resume("brest", "bob")
	l.change("brest", "bob")
	l.settle()
	l.check()
}

// A node takes over a session, reports this to only some nodes, and then drops the session. All clients must end up
// with the state from the node that kept the session, even if they only receive the final result or were disconnected
// in the meantime.
func TestVersionsAfterAbandonedTakeover(t *testing.T) {
	for name, settleEarly := range map[string]bool{"intermediate updates": true, "final update only": false} {
		t.Run(name, func(t *testing.T) {
			l := newTestCluster(t, testEngine(t))
			defer l.close()
			l.enter("paris", "bob", nil)
			l.settle()
			l.cut("paris", "lyon")
			l.resume("lyon", "bob")
			l.settle()
			l.sockets["bob"].leave()
			<-l.done["bob"]
			if settleEarly {
				l.settle()
			}
			l.heal("paris", "lyon")
			l.settle()
			l.check()
		})
	}
}

// Participants join, resume on any node, replace each other and leave in random order, while messages are delayed or
// refused and links fail. In the end each identity must have one session on one node, and all nodes must agree.
func TestSessionsConverge(t *testing.T) {
	engine := testEngine(t)
	rapid.Check(t, func(t *rapid.T) {
		l := newTestCluster(t, engine)
		defer l.close()
		left := liveness.AnswerWithin - takeoverTimeout - time.Second
		for i := range rapid.IntRange(1, 12).Draw(t, "steps") {
			node := rapid.SampledFrom(nodeNames).Draw(t, "node")
			who := rapid.SampledFrom([]string{"ann", "bob"}).Draw(t, "who")
			switch rapid.SampledFrom([]string{"join", "resume", "token", "mute", "leave", "drop", "change", "deliver", "deliver", "rest", "pass", "cut", "heal", "gone", "fill", "drain"}).Draw(t, fmt.Sprint("step", i)) {
			case "join":
				l.enter(node, who, nil)
			case "resume":
				l.resume(node, who)
			case "token":
				l.resumeWithToken(node, who, true)
			case "mute": // never sends its sync state, so the takeover times out
				l.resumeWithToken(node, who, false)
			case "leave":
				if d := l.sockets[who]; d != nil {
					d.leave()
					<-l.done[who]
				}
			case "drop":
				if d := l.sockets[who]; d != nil {
					d.Close(0, "")
					<-l.done[who]
				}
			case "change":
				l.change(node, who)
			case "rest":
				l.settle()
			case "pass":
				// Keep the total elapsed time below the SDP answer timeout, because these clients never answer an
				// offer.
				d := min(left, time.Duration(rapid.IntRange(1, 12).Draw(t, "seconds"))*time.Second)
				left -= d
				l.network.advance(d)
			case "cut":
				if to := rapid.SampledFrom(nodeNames).Draw(t, "to"); to != node {
					l.cut(node, to)
				}
			case "gone":
				if to := rapid.SampledFrom(nodeNames).Draw(t, "to"); to != node {
					l.cut(node, to)
					l.rooms[node].NodeGone(to)
				}
			case "heal":
				l.heal(node, rapid.SampledFrom(nodeNames).Draw(t, "to"))
			case "fill":
				l.fill(node, rapid.SampledFrom(nodeNames).Draw(t, "to"))
			case "drain":
				l.drain()
			case "deliver":
				to := rapid.SampledFrom(nodeNames).Draw(t, "to")
				for range rapid.IntRange(1, 5).Draw(t, "messages") {
					l.deliver([2]string{node, to})
				}
			}
		}
		for i, a := range nodeNames {
			for _, b := range nodeNames[:i] {
				l.heal(a, b)
			}
		}
		l.drain()
		l.settle()
		l.network.advance(takeoverTimeout)
		l.settle()
		l.expireMigrations()
		l.check()
	})
}
