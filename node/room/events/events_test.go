package events

import (
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var standup = &livekit.Room{Name: "standup", Sid: "RM_1"}

// mesh is three nodes with one room, and a backend that deduplicates events. A node is up, cut off or dead.
type mesh struct {
	t                  *testing.T
	paris, lyon, brest *node
	now                time.Time
	version            uint64
	ids                map[string]bool
	got                []string
	duplicates         int
}

type node struct {
	mesh                 *mesh
	name                 string
	cut, dead, connected bool
	log                  *Log
	room                 *Room
	roster               *roster.Roster
	notes                map[string]Note
	disk                 map[string]*livekit.WebhookEvent
}

func (n *node) Self() string                          { return n.name }
func (n *node) Note(sid string) Note                  { return n.notes[sid] }
func (n *node) Repeat(e *livekit.WebhookEvent)        { n.Publish(e) }
func (n *node) Carried(Chat)                          {}
func (n *node) Departed(Departure)                    {}
func (n *node) Witness(*livekit.WebhookEvent, string) {}

func (n *node) Save(sid string, e *livekit.WebhookEvent) {
	if n.disk[sid] = e; e == nil {
		delete(n.disk, sid)
	}
}

func (n *node) Responsive(name string) bool {
	return slices.ContainsFunc(n.reachable(), func(o *node) bool { return o.name == name })
}

func (n *node) AddNote(sid string, note Note) {
	for _, o := range n.reachable() {
		if note.Number > o.notes[sid].Number {
			o.notes[sid] = note
		}
	}
}

func (n *node) Publish(e *livekit.WebhookEvent) {
	m := n.mesh
	if m.ids[e.Id] {
		m.duplicates++
		return
	}
	m.ids[e.Id] = true
	text := e.Event[strings.LastIndex(e.Event, "_")+1:]
	if e.Event == Left {
		text += ":" + e.Participant.DisconnectReason.String()
	}
	m.got = append(m.got, text)
}

func (m *mesh) running() []*node {
	return slices.DeleteFunc([]*node{m.paris, m.lyon, m.brest}, func(n *node) bool { return n.dead })
}

func (n *node) reachable() []*node {
	return slices.DeleteFunc(n.mesh.running(), func(o *node) bool { return o != n && (o.cut || n.cut) })
}

func (n *node) start() *node {
	n.dead, n.log, n.roster = false, New(n), roster.New()
	n.room = n.log.Room(n.roster)
	for _, e := range n.disk {
		n.log.Restore(e, n.mesh.now)
	}
	return n
}

func (n *node) report(r *roompb.Roster) {
	n.mesh.version++
	r.Version = n.mesh.version
	for _, o := range n.reachable() {
		changes, err := o.roster.Snapshot(n.name, r)
		if err != nil {
			n.mesh.t.Fatal(err)
		}
		o.room.Changes(changes, standup, n.mesh.now)
	}
}

// serve reports a session of ann on n.
func (n *node) serve(sid string, state livekit.ParticipantInfo_State, tracks ...string) {
	m := &roompb.Member{
		Info:    &livekit.ParticipantInfo{Identity: "ann", Sid: sid, State: state, JoinedAtMs: n.mesh.now.UnixMilli()},
		Version: n.mesh.version, JoinedNs: int64(n.mesh.version), History: new(roompb.History),
	}
	if old := n.roster.Claim(n.name, "ann"); old != nil && old.Info.Sid == sid {
		m.JoinedNs = old.JoinedNs
	}
	for _, sid := range tracks {
		m.Info.Tracks = append(m.Info.Tracks, &livekit.TrackInfo{Sid: sid})
	}
	n.connected = true
	n.report(&roompb.Roster{Members: []*roompb.Member{m}})
}

func (n *node) end(reason livekit.DisconnectReason, moveToken string) {
	t := n.roster.Claim(n.name, "ann").AsTombstone()
	t.Ended, t.Reason, t.MoveToken = true, reason, moveToken
	n.report(&roompb.Roster{Tombstones: []*roompb.Tombstone{t}})
}

// wait advances the time. Nodes immediately drop the reports of those that they cannot reach.
func (m *mesh) wait(d time.Duration) {
	for range d / time.Second {
		m.now = m.now.Add(time.Second)
		for _, n := range m.running() {
			for sid, note := range n.notes {
				n.AddNote(sid, note)
			}
			for _, name := range slices.DeleteFunc([]string{"paris", "lyon", "brest"}, n.Responsive) {
				n.room.Changes(n.roster.Forget(name), standup, m.now)
			}
			n.room.Check(func(string) bool { return n.connected }, standup, m.now)
			q, answers := n.log.Due(m.now, len(n.reachable()) > 1), make(map[string]*meshpb.SessionAnswer)
			for _, o := range n.reachable() {
				if o != n && (q.All || slices.Contains(q.Owners, o.name)) {
					answers[o.name] = o.log.Answer(q.Sids)
				}
			}
			n.log.Resolve(q, answers, len(answers) == 2)
		}
	}
}

func (m *mesh) expect(within time.Duration, want string) {
	m.t.Helper()
	if m.wait(within); strings.Join(m.got, " ") != want {
		m.t.Errorf("the backend got %q, want %q", m.got, want)
	}
	m.got = nil
}

func TestEvents(t *testing.T) {
	const (
		connecting, active = livekit.ParticipantInfo_JOINED, livekit.ParticipantInfo_ACTIVE
		timeout            = ResumeTimeout + 3*time.Second
		timedOut           = "unpublished left:CONNECTION_TIMEOUT"
	)
	// Each case starts with ann on paris, publishing TR_1.
	for name, test := range map[string]func(m *mesh){
		"no fault, a meeting": func(m *mesh) {
			m.paris.serve("PA_1", active, "TR_2")
			m.paris.end(livekit.DisconnectReason_CLIENT_INITIATED, "")
			m.expect(0, "published unpublished unpublished left:CLIENT_INITIATED")
		},
		"a move before a wrong report is corrected": func(m *mesh) {
			m.paris.end(livekit.DisconnectReason_SERVER_SHUTDOWN, "")
			m.paris.dead = true
			m.lyon.serve("PA_1", active, "TR_1")
			m.expect(0, "unpublished left:SERVER_SHUTDOWN")
			m.lyon.end(livekit.DisconnectReason_MIGRATION, "token")
			m.expect(0, "joined published unpublished left:MIGRATION")
		},
		"no fault, a move": func(m *mesh) {
			m.paris.end(livekit.DisconnectReason_MIGRATION, "token")
			m.expect(0, "unpublished left:MIGRATION")
		},
		"no fault, a timeout": func(m *mesh) {
			m.paris.end(livekit.DisconnectReason_SIGNAL_CLOSE, "")
			m.expect(time.Second, "unpublished left:SIGNAL_CLOSE")
		},
		"no fault, a second session that never connects": func(m *mesh) {
			m.lyon.serve("PA_2", connecting, "TR_2")
			m.paris.end(livekit.DisconnectReason_DUPLICATE_IDENTITY, "")
			m.lyon.end(livekit.DisconnectReason_JOIN_FAILURE, "")
			m.expect(time.Second, "unpublished left:DUPLICATE_IDENTITY aborted")
		},
		"no fault, a takeover with a slow track": func(m *mesh) {
			m.lyon.serve("PA_1", connecting)
			m.wait(5 * time.Second)
			m.lyon.serve("PA_1", active, "TR_1")
		},
		"a takeover without the track": func(m *mesh) {
			m.lyon.serve("PA_1", active)
			m.expect(timeout, "unpublished")
		},
		"the owner dies": func(m *mesh) {
			m.paris.dead = true
			m.expect(ResumeTimeout-time.Second, "")
			m.expect(4*time.Second, timedOut)
		},
		"the owner dies before its events are delivered": func(m *mesh) {
			clear(m.ids)
			m.paris.dead = true
			m.expect(timeout, "joined published "+timedOut)
		},
		"the owner dies and ann reloads": func(m *mesh) {
			m.paris.dead = true
			m.lyon.serve("PA_2", active)
			m.expect(0, "unpublished left:DUPLICATE_IDENTITY joined")
		},
		"the owner dies just after the room is deleted": func(m *mesh) {
			m.lyon.room.Close(livekit.DisconnectReason_ROOM_DELETED, standup, m.now)
			m.brest.room.Close(livekit.DisconnectReason_ROOM_DELETED, standup, m.now)
			m.paris.dead = true
			m.expect(timeout, "unpublished left:ROOM_DELETED")
		},
		"all nodes restart": func(m *mesh) {
			for _, n := range m.running() {
				n.start()
			}
			m.expect(timeout, timedOut)
		},
		"the owner restarts after a takeover": func(m *mesh) {
			m.paris.dead = true
			m.lyon.serve("PA_1", active, "TR_1")
			m.paris.start()
		},
		"a bystander is cut off": func(m *mesh) {
			m.brest.cut = true
			m.wait(IsolationTimeout - time.Second)
			m.brest.cut = false
		},
		"a stale owner times out": func(m *mesh) {
			m.paris.cut = true
			m.lyon.serve("PA_1", active, "TR_1")
			m.paris.end(livekit.DisconnectReason_SIGNAL_CLOSE, "")
			m.wait(IsolationTimeout - time.Second)
			m.paris.cut = false
		},
		"a stale owner unpublishes": func(m *mesh) {
			m.paris.cut = true
			m.lyon.serve("PA_1", active, "TR_1")
			m.paris.serve("PA_1", active)
			m.paris.cut = false
			m.lyon.serve("PA_1", active, "TR_1")
			m.expect(3*time.Second, timedOut+" joined published")
		},
		"the owner is cut off with its client": func(m *mesh) {
			for range 2 {
				m.paris.cut = true
				m.expect(timeout, timedOut)
				m.paris.cut = false
				m.paris.serve("PA_1", active, "TR_1")
				m.expect(3*time.Second, "joined published")
			}
			m.paris.end(livekit.DisconnectReason_CLIENT_INITIATED, "")
			m.expect(0, "unpublished left:CLIENT_INITIATED")
		},
		"the owner wakes up without its client": func(m *mesh) {
			m.paris.dead = true
			m.expect(timeout, timedOut)
			m.paris.dead, m.paris.connected = false, false
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := &mesh{t: t, now: time.Unix(1000, 0), ids: make(map[string]bool)}
			add := func(name string) *node {
				return (&node{mesh: m, name: name, notes: make(map[string]Note), disk: make(map[string]*livekit.WebhookEvent)}).start()
			}
			m.paris, m.lyon, m.brest = add("paris"), add("lyon"), add("brest")
			m.paris.serve("PA_1", connecting, "TR_1")
			m.expect(timeout, "")
			m.paris.serve("PA_1", active, "TR_1")
			m.expect(0, "joined published")
			test(m)
			m.expect(2*IsolationTimeout, "")
			if strings.HasPrefix(name, "no fault") && m.duplicates > 0 {
				t.Errorf("%d duplicates", m.duplicates)
			}
			for _, n := range m.running() {
				if len(n.log.missing) > 0 || len(n.disk) > len(n.log.sessions) {
					t.Errorf("%s still has %d missing and %d saved sessions", n.name, len(n.log.missing), len(n.disk))
				}
			}
		})
	}
}
