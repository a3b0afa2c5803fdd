package placement

import (
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/mesh/view"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

var burstRooms = flag.Int("rooms", 300, "number of rooms in the tests of bursts")

// wanMesh returns a settled cluster with a 100 ms RTT, and its leader.
func wanMesh(t *testing.T, names ...string) (*mesh, *node) {
	m := newMesh(t, "", names...)
	m.net.Default(sim.Path{Delay: 50 * time.Millisecond})
	return m, m.leader(len(names), policy.VoterCount(len(names)))
}

// openRooms commits burstRooms rooms that the given node serves, and returns their records.
func openRooms(t *testing.T, leader *node, on string) []*meshpb.Room {
	rooms := make([]*meshpb.Room, *burstRooms)
	slots := make(chan struct{}, 100)
	var wg sync.WaitGroup
	for i := range rooms {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			res, err := leader.svc.Submit(t.Context(), &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{
				Name: fmt.Sprint("room-", i), Sid: fmt.Sprint("RM_", i), Region: on[:1], Node: on,
			}}})
			if rooms[i] = res.GetRoom(); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	return rooms
}

// burstTimeout is the virtual time in which the cluster must commit one command for each room.
func burstTimeout() time.Duration { return time.Second + time.Duration(*burstRooms)*time.Millisecond }

func TestRoomsThatEndTogetherCloseTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, leader := wanMesh(t, "a1", "b1", "c1")
		defer m.close()
		rooms := openRooms(t, leader, leader.name)
		before := leader.raft.Applied()
		leader.mu.Lock()
		for _, r := range rooms {
			leader.rooms[r.Name] = &meshpb.RoomReport{Room: r.Name, Epoch: r.Epoch, Visited: true, EmptyForMs: time.Hour.Milliseconds()}
		}
		leader.mu.Unlock()
		m.wait("closed room", time.Minute, func() bool { return leader.raft.State().NumRooms() < len(rooms) })
		start := time.Now()
		for _, n := range m.up() {
			m.wait("closed rooms", time.Hour, func() bool { return n.raft.State().NumRooms() == 0 })
		}
		took, commands := time.Since(start), int(leader.raft.Applied()-before)
		t.Logf("%d rooms closed in %v, with %d commands", len(rooms), took, commands)
		const visitCommands = 2 // one writes the marks of all visited rooms, and one deletes them
		if took > burstTimeout() || commands < len(rooms) || commands > len(rooms)+visitCommands {
			t.Errorf("want at most %v and one command for each room", burstTimeout())
		}
	})
}

// The participants of a failed node all return at the same time, each through any node.
func TestFailoverPlacesEachRoomOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const failed, participants = "p0", 4
		m, leader := wanMesh(t, "p1", "p2", "p3")
		defer m.close()
		rooms, nodes := openRooms(t, leader, failed), m.up()
		time.Sleep(time.Second) // for the followers to apply the rooms
		start, before := time.Now(), leader.raft.Applied()
		var wg sync.WaitGroup
		for i := range participants * len(rooms) {
			wg.Go(func() {
				a, err := nodes[i%len(nodes)].svc.Join(t.Context(), Request{Room: rooms[i/participants].Name, Avoid: []string{failed}, Resume: true})
				if err != nil || a.Unrecorded {
					t.Errorf("%+v, %v", a, err)
				}
			})
		}
		wg.Wait()
		took, commands := time.Since(start), int(leader.raft.Applied()-before)
		perNode := map[string]int{}
		for r := range leader.raft.State().Rooms() {
			for _, node := range state.ServingNodes(r) {
				perNode[node]++
			}
		}
		t.Logf("%d rooms were placed in %v, with %d commands: %v", len(rooms), took, commands, perNode)
		if took > burstTimeout() || commands != len(rooms) {
			t.Errorf("want at most %v and one command for each room", burstTimeout())
		}
	})
}

// Decisions that wait for their commit count as load, or a burst would go to the node that was least loaded before it.
func TestBurstOfRoomsIsSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newFakeLog("p1", "p1")
		log.delay = 100 * time.Millisecond
		s := newService(t, "p1", log, &fakeForwarder{})
		s.cfg.View = func() view.Snapshot {
			return view.Snapshot{Nodes: []view.Node{{Name: "p1", Region: "paris", Load: view.Load{Participants: 10}}, {Name: "p2", Region: "paris"}}}
		}
		var wg sync.WaitGroup
		for i := range 50 {
			wg.Go(func() { s.Join(t.Context(), Request{Room: fmt.Sprint(i)}) })
			synctest.Wait()
		}
		wg.Wait()
		if n := len(slices.Collect(log.State().RoomsOn("p1"))); n != 20 || log.State().NumRooms() != 50 {
			t.Errorf("p1 got %d of %d rooms, want 20 of 50", n, log.State().NumRooms())
		}
	})
}

// After a failover without a leader, a node has participants in many rooms that Raft has not assigned to it.
func TestUnrecordedAssignmentsAreCommittedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, leader := wanMesh(t, "a1", "b1", "c1")
		defer m.close()
		rooms := openRooms(t, leader, "p0")
		n := m.node("a1")
		if n == leader {
			n = m.node("b1")
		}
		for _, r := range rooms {
			n.setParticipants(Assignment{Room: r.Name, Epoch: r.Epoch}, 1)
		}
		assigned := func() int { return len(slices.Collect(leader.raft.State().RoomsOn(n.name))) }
		m.wait("assignment", time.Minute, func() bool { return assigned() > 0 })
		start := time.Now()
		m.wait("assignments", time.Hour, func() bool { return assigned() == len(rooms) })
		t.Logf("%d assignments were committed in %v", len(rooms), time.Since(start))
		if limit := 3 * burstTimeout(); time.Since(start) > limit {
			t.Errorf("want at most %v", limit)
		}
	})
}
