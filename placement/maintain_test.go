package placement

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"maille/bench/fasttest"
	_ "maille/bench/fixedseed"
	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) {
	fasttest.UseMemory()
	goleak.VerifyTestMain(m)
}

var t0 = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// roomReport is a node's report on room "a".
type roomReport struct {
	node         string
	age          time.Duration
	epoch        uint64
	participants uint32
	empty        time.Duration
	visited      bool
}

func observedFrom(now time.Time, reports ...roomReport) observed {
	b := newObservations()
	for _, r := range reports {
		b.addReport(&meshpb.ReportRequest{Node: r.node, Rooms: []*meshpb.RoomReport{{
			Room: "a", Epoch: r.epoch, Participants: r.participants, EmptyForMs: r.empty.Milliseconds(), Visited: r.visited,
		}}}, now.Add(-r.age))
	}
	return b.snapshot(now)
}

// describe formats the commands as text, one per line.
func describe(cmds []*meshpb.Command) string {
	var out []string
	for _, c := range cmds {
		switch b := c.GetBody().(type) {
		case *meshpb.Command_CloseRoom:
			out = append(out, fmt.Sprintf("close %s@%d", b.CloseRoom.GetName(), b.CloseRoom.GetEpoch()))
		case *meshpb.Command_UnserveRoom:
			out = append(out, fmt.Sprintf("unserve %s@%d %s", b.UnserveRoom.GetName(), b.UnserveRoom.GetEpoch(), b.UnserveRoom.GetNode()))
		case *meshpb.Command_SetNode:
			out = append(out, fmt.Sprintf("set %s@%s %v", b.SetNode.GetNode(), b.SetNode.GetIncarnation(), b.SetNode.GetState()))
		case *meshpb.Command_ForgetNode:
			out = append(out, "forget "+b.ForgetNode.GetNode())
		default:
			out = append(out, fmt.Sprintf("%T", b))
		}
	}
	return strings.Join(out, "\n")
}

// twoNodeRoom returns a state containing room "a", with epoch 1, default timeouts, and serving nodes p1 and l1.
func twoNodeRoom() *state.State {
	s := state.New()
	for _, n := range []string{"p1", "l1"} {
		s, _ = state.Apply(s, &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
			Name: "a", Sid: "RM_a", Region: n[:1], Node: n,
		}}})
	}
	return s
}

func TestRoomCommands(t *testing.T) {
	const min = time.Minute
	cases := []struct {
		name    string
		reports []roomReport
		edit    func(*observed)
		want    string
	}{
		{name: "no reports"},
		{name: "one node has not reported", reports: []roomReport{{node: "p1", epoch: 1, empty: 10 * min, visited: true}}},
		{
			name: "both nodes are empty for long enough", want: "close a@1",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", 0, 1, 0, 21 * time.Second, false}},
		},
		{
			name:    "the last participant has just left",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", 0, 1, 0, 19 * time.Second, false}},
		},
		{
			name: "the age of a report is added", want: "close a@1",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", 2 * time.Second, 1, 0, 19 * time.Second, false}},
		},
		{
			name:    "without any participant yet the timeout is longer",
			reports: []roomReport{{"p1", 0, 1, 0, 4 * min, false}, {"l1", 0, 1, 0, 4 * min, false}},
		},
		{
			name: "no participant joined within the longer timeout", want: "close a@1",
			reports: []roomReport{{"p1", 0, 1, 0, 5 * min, false}, {"l1", 0, 1, 0, 5 * min, false}},
		},
		{
			name:    "a participant is there",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * time.Second, true}, {"l1", 0, 1, 1, 0, true}},
		},
		{
			name: "an idle node is removed while another has participants", want: "unserve a@1 p1",
			reports: []roomReport{{"p1", 0, 1, 0, 2 * min, true}, {"l1", 0, 1, 1, 0, true}},
		},
		{
			name: "only an agent is left", want: "close a@1",
			reports: []roomReport{{"p1", 0, 1, 0, 30 * time.Second, true}, {"l1", 0, 1, 1, 30 * time.Second, true}},
			edit:    func(p *observed) { p.nodeReports["l1"].rooms["a"].Machines = 1 },
		},
		{
			name:    "the node of an agent is not idle",
			reports: []roomReport{{"p1", 0, 1, 1, 0, true}, {"l1", 0, 1, 1, 10 * min, true}},
			edit:    func(p *observed) { p.nodeReports["l1"].rooms["a"].Machines = 1 },
		},
		{
			name:    "reports about another epoch do not count",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", 0, 7, 0, 10 * min, true}},
		},
		{
			name:    "old reports do not count",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", min, 1, 0, 10 * min, true}},
		},
		{
			name:    "a join was just answered",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", 0, 1, 0, 10 * min, true}},
			edit:    func(p *observed) { p.lastJoins["a"] = p.now.Add(-joinGrace) },
		},
		{
			name: "a dead node is removed", want: "unserve a@1 l1",
			edit: func(p *observed) { p.presences["l1"] = presence{missingSince: p.now.Add(-holdDown)} },
		},
		{
			name: "a node missing for a short time is not removed",
			edit: func(p *observed) { p.presences["l1"] = presence{missingSince: p.now.Add(-holdDown / 2)} },
		},
		{
			name:    "reports of a missing node do not count",
			reports: []roomReport{{"p1", 0, 1, 0, 10 * min, true}, {"l1", 0, 1, 0, 10 * min, true}},
			edit:    func(p *observed) { p.presences["l1"] = presence{missingSince: p.now.Add(-time.Second)} },
		},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			p := observedFrom(t0, tc.reports...)
			if tc.edit != nil {
				tc.edit(&p)
			}
			if diff := cmp.Diff(tc.want, describe(roomCommands(twoNodeRoom(), p))); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// When all of a room's nodes die, its participants may still reconnect, so the room is closed only after a grace
// period.
func TestRoomWithoutNodesClosesAfterGrace(t *testing.T) {
	st := twoNodeRoom()
	for _, n := range []string{"p1", "l1"} {
		st, _ = state.Apply(st, &meshpb.Command{Body: &meshpb.Command_UnserveRoom{UnserveRoom: &meshpb.UnserveRoom{Name: "a", Epoch: 1, Node: n}}})
	}
	b := newObservations()
	b.update(view.Snapshot{}, st, nil, t0)
	for age, want := range map[time.Duration]string{0: "", joinGrace - 1: "", joinGrace: "close a@1"} {
		b.update(view.Snapshot{}, st, nil, t0.Add(age))
		if got := describe(roomCommands(st, b.snapshot(t0.Add(age)))); got != want {
			t.Errorf("after %v: %q, want %q", age, got, want)
		}
	}
}

func TestRoomWithParticipantsNeverCloses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var reports []roomReport
		safe := true
		for _, n := range []string{"p1", "l1"} {
			if !rapid.Bool().Draw(t, "reports") {
				safe = false
				continue
			}
			r := roomReport{
				node:         n,
				age:          time.Duration(rapid.IntRange(0, 20).Draw(t, "age")) * time.Second,
				epoch:        rapid.Uint64Range(0, 2).Draw(t, "epoch"),
				participants: rapid.Uint32Range(0, 1).Draw(t, "participants"),
				empty:        time.Duration(rapid.IntRange(0, 1000).Draw(t, "empty")) * time.Second,
				visited:      rapid.Bool().Draw(t, "visited"),
			}
			safe = safe && r.age <= reportTTL && r.epoch == 1 && r.participants == 0 && r.empty+r.age >= defaultDepartureTimeout
			reports = append(reports, r)
		}
		if canClose(twoNodeRoom().Room("a"), rapid.Bool().Draw(t, "marked"), observedFrom(t0, reports...)) && !safe {
			t.Fatalf("closed on %+v", reports)
		}
	})
}

func TestNodeCommands(t *testing.T) {
	st := state.New()
	for name, s := range map[string]int{"known": 0, "drained": 1, "reborn": 0, "leaves": 0, "restarting": 0, "left": 2, "gone": 0} {
		st, _ = state.Apply(st, &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
			Node: name, Incarnation: "i1", Region: "r", State: meshpb.NodeState(s),
		}}})
	}
	v := view.Snapshot{Nodes: []view.Node{
		{Name: "drained", Incarnation: "i1", Region: "r"},                     // gossip does not reflect the drain yet
		{Name: "known", Incarnation: "i1", Region: "r", State: view.Draining}, // gossip does not reflect the end of the drain yet
		{Name: "leaves", Incarnation: "i1", Region: "r", State: view.Left},
		{Name: "new", Incarnation: "i1", Region: "r"},
		{Name: "reborn", Incarnation: "i2", Region: "r"},
		{Name: "starting", Region: "r"}, // its incarnation is not known yet
		{Name: "restarting", Region: "r"},
	}}
	p := observedFrom(t0)
	p.presences["left"] = presence{missingSince: t0.Add(-holdDown)}
	p.presences["gone"] = presence{missingSince: t0.Add(-removeAfter)}
	want := "set leaves@i1 NODE_STATE_LEFT\nset new@i1 NODE_STATE_SERVING\nset reborn@i2 NODE_STATE_SERVING\n" +
		"set gone@i1 NODE_STATE_LEFT\nforget left"
	if diff := cmp.Diff(want, describe(nodeCommands(v, st, p))); diff != "" {
		t.Error(diff)
	}
}

// Servers are written as "name[/incarnation][*]", where * marks a voter. The view is written as
// "name:region[/incarnation][!][-]", where ! marks a node that is stopping and - marks a node that left.
// Unless a case specifies otherwise, all nodes have been alive for an hour and have the full log.
func TestNextMembershipChange(t *testing.T) {
	cases := []struct {
		name, servers, view string
		gone                map[string]time.Duration
		young, behind       string
		want                string
	}{
		{name: "nothing to do", servers: "a* b* c*", view: "a:p b:l c:m"},
		{name: "new node", servers: "a* b* c*", view: "a:p b:l c:m d:p", want: "add d"},
		{name: "four: the fourth does not vote", servers: "a* b* c* d", view: "a:p b:l c:m d:p"},
		{name: "five vote", servers: "a* b* c* d e", view: "a:p b:l c:m d:p e:l", want: "promote d"},
		{name: "six: five vote", servers: "a* b* c* d* e* f", view: "a:p b:l c:m d:p e:l f:m"},
		{name: "a node that has just appeared does not vote yet", servers: "a* b* c* d e", view: "a:p b:l c:m d:p e:l", young: "d", want: "promote e"},
		{name: "nor does one without the log", servers: "a* b* c* d e", view: "a:p b:l c:m d:p e:l", behind: "d", want: "promote e"},
		{name: "ineligible nodes do not count", servers: "a* b* c* d e", view: "a:p b:l c:m d:p! e:l"},
		{
			name: "regions come before names", servers: "a* b* c* d e f", view: "a:p b:p c:p d:l e:l f:m",
			want: "promote d",
		},
		{name: "one server: others are added", servers: "a*", view: "a:p b:l c:m", want: "add b"},
		{name: "two nodes: one votes", servers: "a* b", view: "a:p b:l"},
		{name: "three nodes: all vote", servers: "a* b c", view: "a:p b:l c:m", want: "promote b"},
		{name: "a node with a new store: its old server is removed first", servers: "a* b/i1* c*", view: "a:p b:l/i2 c:m d:p", want: "remove b"},
		{name: "then the new server is added", servers: "a* c*", view: "a:p b:l/i2 c:m", want: "add b"},
		{name: "one of three left: it keeps its vote", servers: "a* b* c*", view: "a:p b:l- c:m"},
		{name: "one of four left: it is replaced", servers: "a* b* c* d", view: "a:p b:l- c:m d:p", want: "promote d"},
		{name: "a non-voter that left is removed", servers: "a* b c* d*", view: "a:p b:l- c:m d:p", want: "remove b"},
		{name: "a stopping leader of three", servers: "a* b* c*", view: "a:p! b:l c:m", want: "transfer b"},
		{name: "the only voter of two nodes stops", servers: "a* b", view: "a:p! b:l"},
		{name: "nearly all stop", servers: "a* b* c* d* e*", view: "a:p b:l! c:m! d:p! e:l!"},
		{name: "left while another voter is missing", servers: "a* b* c*", view: "a:p b:l-", gone: map[string]time.Duration{"c": time.Second}},
		{name: "the same, as a new leader sees it", servers: "a* b* c*", view: "a:p b:l-", gone: map[string]time.Duration{"c": 0}},
		{name: "a short absence changes nothing", servers: "a* b* c* d", view: "a:p b:l d:p", gone: map[string]time.Duration{"c": 10 * time.Second}},
		{name: "another server replaces a missing voter", servers: "a* b* c* d", view: "a:p b:l d:p", gone: map[string]time.Duration{"c": time.Minute}, want: "promote d"},
		{name: "then the missing one loses its vote", servers: "a* b* c* d*", view: "a:p b:l d:p", gone: map[string]time.Duration{"c": time.Minute}, want: "demote c"},
		{name: "without a replacement it keeps its vote", servers: "a* b* c*", view: "a:p b:l", gone: map[string]time.Duration{"c": time.Hour}},
		{name: "missing for a day", servers: "a* b* c*", view: "a:p b:l", gone: map[string]time.Duration{"c": removeAfter}, want: "remove c"},
		{name: "not removed if the rest has no majority", servers: "a* b* c*", view: "a:p", gone: map[string]time.Duration{"b": removeAfter, "c": removeAfter}},
		{name: "a leader does not demote itself", servers: "a* b* c* d* e* f*", view: "a:p! b:l c:m d:p e:l f:m", want: "transfer b"},
		{name: "new voters are added before others lose their vote", servers: "a* b* c* d e f", view: "a:p b:p c:p d:l e:m f:m", young: "d e f"},
		{name: "a handover does not wait for them to settle", servers: "a* b* c* d", view: "a:p b:p c:p! d:l", young: "d", want: "promote d"},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			m := membership{self: "a", applied: 1000}
			b := newObservations()
			for f := range strings.FieldsSeq(tc.view) {
				name, rest, _ := strings.Cut(f, ":")
				n := view.Node{Name: name, Voter: !strings.Contains(rest, "!"), Incarnation: "i1"}
				if strings.Contains(rest, "-") {
					n.State = view.Left
				}
				n.Region = rest[:1]
				if _, inc, ok := strings.Cut(rest, "/"); ok {
					n.Incarnation = inc
				}
				m.view.Nodes = append(m.view.Nodes, n)
				since, applied := t0.Add(-time.Hour), uint64(1000)
				if strings.Contains(tc.young, name) {
					since = t0.Add(-time.Second)
				}
				if strings.Contains(tc.behind, name) {
					applied = 10
				}
				b.presences[name] = presence{incarnation: n.Incarnation, presentSince: since}
				b.nodeReports[name] = nodeReport{at: t0, incarnation: n.Incarnation, applied: applied}
			}
			for name, d := range tc.gone {
				b.presences[name] = presence{missingSince: t0.Add(-d)}
			}
			for f := range strings.FieldsSeq(tc.servers) {
				name, inc, ok := strings.Cut(strings.TrimSuffix(f, "*"), "/")
				if !ok {
					inc = "i1"
				}
				m.servers = append(m.servers, consensus.Server{Name: name, Incarnation: inc, Voter: strings.HasSuffix(f, "*")})
			}
			m.observed = b.snapshot(t0)
			got := ""
			if s, ok := m.next(); ok {
				got = s.action + " " + s.server.Name
			}
			if got != tc.want {
				t.Errorf("%q, want %q", got, tc.want)
			}
		})
	}
}

func TestBetterLeaderHasLowerMedianRTT(t *testing.T) {
	v := view.Snapshot{RTT: map[[2]string]time.Duration{
		view.Pair("a", "b"): 80 * time.Millisecond,
		view.Pair("a", "c"): 80 * time.Millisecond,
		view.Pair("b", "c"): 10 * time.Millisecond,
	}}
	m := membership{self: "a", view: v}
	b := newObservations()
	for _, n := range []string{"a", "b", "c"} {
		m.view.Nodes = append(m.view.Nodes, view.Node{Name: n, Incarnation: "i"})
		m.servers = append(m.servers, consensus.Server{Name: n, Incarnation: "i", Voter: n != "b"})
		b.presences[n] = presence{incarnation: "i", presentSince: t0.Add(-time.Hour)}
		b.nodeReports[n] = nodeReport{at: t0, incarnation: "i"}
	}
	m.observed = b.snapshot(t0)
	if s, ok := m.betterLeader(); ok {
		t.Errorf("%s: its median is no lower", s.Name)
	}
	v.RTT[view.Pair("a", "c")] = 20 * time.Millisecond // c is now the most central node
	if s, ok := m.betterLeader(); !ok || s.Name != "c" {
		t.Errorf("%v %v, want c", s, ok)
	}
	m.self = "c"
	if s, ok := m.betterLeader(); ok {
		t.Errorf("%s is better than the middle", s.Name)
	}
}

func TestInitialServersAreFirstEligibleNodes(t *testing.T) {
	v := view.Snapshot{Nodes: []view.Node{
		{Name: "a", Region: "p", Incarnation: "i", Voter: true},
		{Name: "b", Region: "p", Incarnation: "i", Voter: true},
		{Name: "c", Region: "p", Incarnation: "i"},
		{Name: "d", Region: "l", Incarnation: "i", Voter: true},
		{Name: "e", Region: "m", Incarnation: "i", Voter: true},
	}}
	if got := initialServers(v, 5); got != nil {
		t.Errorf("four eligible nodes started a cluster of five: %v", got)
	}
	want := []consensus.Server{
		{Name: "a", Incarnation: "i", Voter: true},
		{Name: "b", Incarnation: "i"},
		{Name: "d", Incarnation: "i", Voter: true},
		{Name: "e", Incarnation: "i", Voter: true},
	}
	if diff := cmp.Diff(want, initialServers(v, 4)); diff != "" {
		t.Error(diff)
	}
}
