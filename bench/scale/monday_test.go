//go:build unix

package scale

import (
	"bytes"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/bench/load/france"
	"maille/node/auth"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

var mondaySizes = flag.String("monday-nodes", "10", "cluster sizes at which TestMondayMorning runs, each at least 8; the full size is 54")

const (
	// The rush lasts so long before and after the region's loss. No client may get older than session.ActiveWithin.
	rushBeforeLoss, rushAfterLoss = 10 * time.Second, 5 * time.Second
	// votersTimeout allows for gossip to estimate the RTTs, or for the 30 s after which a missing voter is replaced.
	votersTimeout = 90 * time.Second
	// idleAfter is how long new links take to become idle.
	idleAfter = 16 * time.Second

	// The slowest signalling join, from the first TCP packet to the JoinResponse, while no node fails.
	metropolitanJoinTimeout, overseasJoinTimeout = 500 * time.Millisecond, time.Second
	// electionTimeout is the election budget of voters that are near each other. With one overseas, it would be over 4.4 s.
	electionTimeout = 4 * time.Second
	// openTimeout is the time in which placement answers a join even without a leader.
	openTimeout = 5 * time.Second
	// maxWarnings is what each node may log about each node that is lost.
	maxWarnings = 10
)

// Meetings start at the rate of the week's peak, in all regions of France, and the leader's region loses power.
func TestMondayMorning(t *testing.T) {
	fasttest.OnlyIfFull(t)
	atEachSize(t, *mondaySizes, mondayMorning)
}

func mondayMorning(t *testing.T, nodes int) {
	n := startNation(t, nodes)
	result := func(format string, args ...any) { t.Logf("RESULT %d nodes: %s", nodes, fmt.Sprintf(format, args...)) }
	linked := time.Now()
	var voters []string
	n.leader = n.localStatus("paris-0").Leader
	n.measure("choice of voters", func() { voters = n.awaitCentralVoters(votersTimeout) })
	result("the voters are %v after %v, and %s leads", voters, time.Since(n.started).Round(time.Second), n.leader)
	time.Sleep(time.Until(linked.Add(idleAfter)))
	result("an idle node %s", n.footprint("idle"))

	n.measure("rush", func() {
		n.rush(rushBeforeLoss)
		n.awaitClients(n.clients, overseasJoinTimeout, func(s clientStatus) bool { return s.node != "" })
	})
	result("%d rooms with %d participants opened in %v", n.rooms, len(n.clients), rushBeforeLoss)
	for overseas, timeout := range map[bool]time.Duration{false: metropolitanJoinTimeout, true: overseasJoinTimeout} {
		joins := durationsOf(n.clients, func(c *client, s clientStatus) (time.Duration, bool) {
			return s.joinedAt.Sub(c.startedAt), n.regionOfUser(c).Overseas == overseas
		})
		result("joins (overseas: %v): %v", overseas, joins)
		joins.expectWithin(t, "a join", timeout)
	}
	for _, c := range n.clients {
		if s, home := c.current(), n.regionOfUser(c); s.err != nil || regionOf(s.node) != home {
			t.Errorf("a user in %s is on node %s, after the error %v", home.Capital, s.node, s.err)
		}
	}
	result("a busy node %s", n.footprint("busy"))

	lost := regionOf(n.leader)
	observer := voters[slices.IndexFunc(voters, func(v string) bool { return v != n.leader })]
	earlier, rooms := n.clients, n.roomSids(observer)
	moving := slices.DeleteFunc(slices.Clone(earlier), func(c *client) bool { return regionOf(c.current().node) != lost })
	n.logs.take()
	lostAt, elected := time.Now(), make(chan time.Duration, 1)
	n.loseRegion(lost)
	go func() {
		for ; time.Since(lostAt) < 2*electionTimeout; time.Sleep(50 * time.Millisecond) {
			if leader := n.localStatus(observer).Leader; leader != "" && regionOf(leader) != lost {
				break
			}
		}
		elected <- time.Since(lostAt)
	}()
	n.leader = observer // measure reads its log index
	n.measure("loss", func() {
		n.rush(rushAfterLoss)
		n.awaitClients(n.clients, recoveryTimeout-rushAfterLoss, func(s clientStatus) bool { return s.node != "" && regionOf(s.node) != lost })
		time.Sleep(2 * time.Second) // for the rosters, and for provisional rooms to be committed
	})

	election := durations{<-elected}
	result("a new leader %v after the loss of %s", election[0], lost.Capital)
	election.expectWithin(t, "the election", electionTimeout)
	later := n.clients[len(earlier):]
	opened := durationsOf(later, func(_ *client, s clientStatus) (time.Duration, bool) { return s.joinedAt.Sub(lostAt), true })
	joins := durationsOf(later, func(c *client, s clientStatus) (time.Duration, bool) { return s.joinedAt.Sub(c.startedAt), true })
	result("new rooms open again after %v; joins in the %v after the loss: %v", opened[0], rushAfterLoss, joins)
	joins.expectWithin(t, "a join after the loss", openTimeout)
	resumes := durationsOf(moving, func(_ *client, s clientStatus) (time.Duration, bool) { return s.connectedAt.Sub(lostAt), true })
	result("the lost region's participants have resumed: %v", resumes)
	resumes.expectWithin(t, "a resume", recoveryTimeout)
	for _, c := range n.clients {
		if s := c.current(); s.joins != 1 || s.err != nil && !slices.Contains(moving, c) {
			t.Errorf("a user in %s has joined %d times, after the error %v", n.regionOfUser(c).Capital, s.joins, s.err)
		}
	}
	n.expectWholeRooms(observer, rooms, moving)
	warnings, byMessage := n.logs.take()
	result("%d warnings since the loss, including those of the lost nodes:%s", warnings, byMessage)
	if limit := maxWarnings * nodes * len(n.regions[0].nodes); warnings > limit {
		t.Errorf("the nodes logged %d warnings, want at most %d", warnings, limit)
	}

	n.leaveAll()
	n.measure("replacement", func() { voters = n.awaitCentralVoters(votersTimeout) })
	result("the voters are %v, %v after the loss", voters, time.Since(lostAt).Round(time.Second))
}

func (n *nation) regionOfUser(c *client) france.Region {
	return n.places[slices.IndexFunc(n.regions, func(r *region) bool { return r.clients == c.host })]
}

// footprint describes what a node uses while nothing changes. Goroutines and memory include the clients.
func (n *nation) footprint(phase string) string {
	nodes, packets := float64(len(n.Nodes)), n.Net.Stats("", "").Sent
	second := n.idle(phase).per(nodes)
	packets = n.Net.Stats("", "").Sent - packets
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	series := 0
	for name := range n.Metrics(n.leader) {
		if strings.Contains(name, `peer="`) {
			series++
		}
	}
	before := n.used()
	status, err := n.Nodes[n.leader].Node.Admin().Status(n.t.Context(), &adminpb.StatusRequest{Summary: true})
	check(n.t, err)
	asking := n.used().plus(-1, before).above(second.per(1 / nodes))
	return fmt.Sprintf("sends %.1f kB/s with %.0f UDP packets/s, and has %.0f goroutines, %.1f MB of heap and stacks, and %d series for peers; "+
		"a status has %.0f kB, and takes %.0f kB between nodes",
		second.bytes/1e3, float64(packets)/nodes/pingInterval.Seconds(), float64(runtime.NumGoroutine())/nodes,
		float64(memory.HeapAlloc+memory.StackInuse)/nodes/1e6, series, float64(proto.Size(status))/1e3, asking.bytes/1e3)
}

// roomSids returns the SID of each committed room, by name.
func (n *nation) roomSids(node string) map[string]string {
	sids := make(map[string]string)
	for _, r := range n.Status(node).Rooms {
		if !r.Unrecorded {
			sids[r.Name] = r.Sid
		}
	}
	return sids
}

// expectWholeRooms checks that the earlier rooms still exist, and that each participant is in the committed instance of
// its room, on one of the nodes that Raft lists. Clients without media enter the rosters only when they resume, so
// those are what every node of the room must know.
func (n *nation) expectWholeRooms(node string, earlier map[string]string, resumed []*client) {
	sids := n.roomSids(node)
	for name, sid := range earlier {
		if sids[name] != sid {
			n.t.Errorf("%s was lost: its SID was %s, and is %q", name, sid, sids[name])
		}
	}
	nodes, rosters := make(map[string]map[string]bool), make(map[string]int) // by room
	for _, c := range n.clients {
		s, name := c.current(), roomName(c.room)
		if s.roomSid != sids[name] {
			n.t.Errorf("%s is split: a participant on %s is in %s, and Raft has %q", name, s.node, s.roomSid, sids[name])
		}
		if nodes[name] == nil {
			nodes[name] = make(map[string]bool)
		}
		nodes[name][s.node] = true
	}
	for _, c := range resumed {
		rosters[roomName(c.room)]++
	}
	for _, r := range n.Status(node).Rooms {
		var listed []string
		for _, region := range r.Serving {
			listed = append(listed, region.Nodes...)
		}
		for serving := range nodes[r.Name] {
			if got := n.rosterSize(serving, r.Name); got != rosters[r.Name] || !slices.Contains(listed, serving) {
				n.t.Errorf("%s is split: %s knows %d of its %d resumed participants, and Raft lists %v", r.Name, serving, got, rosters[r.Name], listed)
			}
		}
	}
}

// rosterSize calls ListParticipants, which a node that serves the room answers from its own roster.
func (n *nation) rosterSize(node, room string) int {
	body := bytes.NewReader(marshal(&livekit.ListParticipantsRequest{Room: room}))
	r, w := httptest.NewRequest(http.MethodPost, "/twirp/livekit.RoomService/ListParticipants", body), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/protobuf")
	r.Header.Set("Authorization", "Bearer "+n.Token(&auth.Claims{Video: &auth.Grants{RoomAdmin: true, Room: room}}))
	n.Nodes[node].Node.API().ServeHTTP(w, r)
	var list livekit.ListParticipantsResponse
	if err := proto.Unmarshal(w.Body.Bytes(), &list); err != nil || w.Code != http.StatusOK {
		n.t.Fatalf("ListParticipants of %s on %s: %d %s", room, node, w.Code, w.Body)
	}
	return len(list.Participants)
}

// durations is sorted.
type durations []time.Duration

// durationsOf collects the durations for which pick also returns true.
func durationsOf(clients []*client, pick func(*client, clientStatus) (time.Duration, bool)) (out durations) {
	for _, c := range clients {
		if d, ok := pick(c, c.current()); ok {
			out = append(out, d.Round(time.Millisecond))
		}
	}
	slices.Sort(out)
	return out
}

func (d durations) String() string {
	if len(d) == 0 {
		return "none"
	}
	return fmt.Sprintf("%d, with a median of %v, a p95 of %v and a maximum of %v", len(d), d[len(d)/2], d[len(d)*95/100], d[len(d)-1])
}

func (d durations) expectWithin(t *testing.T, what string, timeout time.Duration) {
	t.Helper()
	if len(d) == 0 || d[len(d)-1] > timeout {
		t.Errorf("%s may take %v, but the samples are %v", what, timeout, d)
	}
}
