//go:build unix

package scale

import (
	"flag"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/mesh/view"
)

var (
	daySizes     = flag.String("day-nodes", "4", "cluster sizes at which TestWorkingDay runs")
	roomsPerNode = flag.Int("day-rooms", 16, "open rooms per node in TestWorkingDay; the full size is 80 on 100 nodes")
)

const (
	// fullNodes and fullRegions are the full size. Smaller clusters have proportionally fewer regions.
	fullNodes, fullRegions = 100, 18
	// meetingSize is the number of participants that each room has on the node that dies.
	meetingSize = 4
	// Every remoteShare-th room also has a participant in another region.
	remoteShare = 4
	// admissionRate is how many clients per second a node admits if they never finish their handshake, like ours.
	admissionRate = 80
	// The rush is the last 3/8 of the rooms: 3,000 at full size. No client may get older than
	// session.ActiveWithin, so it lasts rushTime instead of a minute.
	rushTime = 10 * time.Second
	// recoveryTimeout is the time in which all participants of a dead node must be back.
	recoveryTimeout = 10 * time.Second
	// closeTimeout is the time in which all rooms must be closed once they have timed out.
	closeTimeout = 15 * time.Second
	// maxMembershipChanges allows for the Raft entries that replace a dead voter, at about the time that the rooms close.
	maxMembershipChanges = 4
)

// Rooms open in a rush, the fullest node dies, and then all rooms end together.
func TestWorkingDay(t *testing.T) {
	fasttest.OnlyIfFull(t)
	atEachSize(t, *daySizes, func(t *testing.T, nodes int) { workingDay(t, nodes, nodes**roomsPerNode) })
}

// atEachSize runs a test in virtual time for each of the comma-separated cluster sizes.
func atEachSize(t *testing.T, sizes string, test func(t *testing.T, nodes int)) {
	var wg sync.WaitGroup
	defer wg.Wait()
	stop := make(chan struct{})
	defer close(stop)
	wg.Go(func() { serveOutsideBubble(stop) })
	for field := range strings.SplitSeq(sizes, ",") {
		nodes, err := strconv.Atoi(field)
		check(t, err)
		t.Run(field+" nodes", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, nodes) })
		})
	}
}

func workingDay(t *testing.T, nodes, rooms int) {
	d := startDay(t, nodes, max(2, (nodes*fullRegions+fullNodes/2)/fullNodes))
	rush := rooms * 3 / 8 // also the number of participants that the victim gets first
	joinRemote := func(room, home int) {
		if turn := room / len(d.regions); turn%remoteShare == 0 {
			d.join(room, d.regions[(home+1+turn/remoteShare%(len(d.regions)-1))%len(d.regions)])
		}
	}
	anywhere := func(room int) {
		home := room % len(d.regions)
		d.join(room, d.regions[home])
		joinRemote(room, home)
	}
	report := func(operation string, count int, c cost) {
		t.Logf("RESULT %3d nodes, %5d x %-17s %v", nodes, count, operation+":", c.per(float64(count)))
	}
	report("idle node second", nodes, d.idle("idle empty"))

	d.measure("fill", func() {
		d.setNeighbours(view.Draining)
		d.openRooms((rush+meetingSize-1)/meetingSize, time.Duration(rush)*time.Second/admissionRate, func(room int) {
			for range meetingSize {
				d.join(room, d.regions[0])
			}
		})
		d.setNeighbours(view.Serving)
		for room := range d.rooms {
			joinRemote(room+1, 0)
		}
		d.openRooms(rooms-rush-d.rooms, 2*time.Second, anywhere)
	})

	idleBefore, earlier := d.idle("idle before rush"), len(d.clients)
	opening := d.measure("rush", func() { d.openRooms(rush, rushTime, anywhere) })
	idle, rushJoins := d.idle("idle full"), len(d.clients)-earlier
	report("open a room", rush, opening.above(idleBefore.plus(1, idle).per(2)))
	report("full node second", nodes, idle)
	t.Logf("%d nodes in %d regions, %d rooms, %d participants", nodes, len(d.regions), d.rooms, len(d.clients))

	moved, victimRooms, failover := d.killVictim()
	if moved < rush {
		t.Errorf("the dead node had %d participants, want at least %d", moved, rush)
	}
	report("resume", moved, failover.above(idle))

	timedOut := time.Now().Add(departureTimeout)
	leaving := d.measure("leave", func() {
		d.leaveAll()
		time.Sleep(time.Second)
	})
	time.Sleep(time.Until(timedOut) - pingInterval)
	deserted := d.idle("idle deserted")
	closing := d.measure("close", func() { d.awaitEvents("room_finished", closeTimeout) })
	t.Logf("RESULT %3d nodes, all rooms closed %.2f s after their timeout", nodes, closing.seconds)
	report("leave", len(d.clients), leaving.above(deserted))
	report("close a room", rooms, closing.above(deserted))

	for _, phase := range []struct {
		name  string
		cost  cost
		limit int
	}{
		{"the idle cluster", idle, 0},
		{"the rush", opening, 2 * rushJoins},       // for each region of a room, its placement and a mark as visited
		{"the failover", failover, victimRooms},    // one for each room of the dead node
		{"leaving", leaving, maxMembershipChanges}, // none for the participants
		{"closing", closing, rooms + maxMembershipChanges},
	} {
		if phase.cost.raftEntries > float64(phase.limit) {
			t.Errorf("%s took %.0f Raft entries, want at most %d", phase.name, phase.cost.raftEntries, phase.limit)
		}
	}
}

// killVictim cuts the victim's power. It checks that all clients are connected to other nodes in time, and returns the
// number of participants and rooms that the victim served.
func (d *day) killVictim() (participants, rooms int, c cost) {
	moving := slices.DeleteFunc(slices.Clone(d.clients), func(c *client) bool { return c.current().node != d.victim.Name })
	served := make(map[int]bool)
	for _, c := range moving {
		served[c.room] = true
	}
	var killed time.Time
	c = d.measure("failover", func() {
		killed = time.Now()
		d.dead.Store(true)
		d.Kill(d.victim.Name)
		d.awaitClients(d.clients, recoveryTimeout, func(s clientStatus) bool { return s.node != "" && s.node != d.victim.Name })
		// Clients that only entered through the victim notice its death last.
		time.Sleep(time.Until(killed.Add(pingTimeout + time.Second)))
		d.awaitClients(d.clients, time.Until(killed.Add(recoveryTimeout)), func(s clientStatus) bool { return s.node != "" })
	})
	var times []time.Duration
	for _, c := range d.clients {
		if s := c.current(); s.connectedAt.After(killed) {
			times = append(times, s.connectedAt.Sub(killed))
		}
	}
	slices.Sort(times)
	d.t.Logf("RESULT %3d nodes, %d participants of the dead node and %d that it proxied are back after %v (median) and %v (last)",
		len(d.Nodes), len(moving), len(times)-len(moving), times[len(times)/2].Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond))
	return len(moving), len(served), c
}
