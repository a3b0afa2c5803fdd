package placement

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Within 5 s of the leader's death, another node can create a room, and it never assigns one to the dead node once
// gossip has detected the failure. Raft's timeouts are random and votes may split repeatedly, so about one election in
// a thousand takes longer.
func TestRoomsCanBeCreatedSoonAfterLeaderDied(t *testing.T) {
	var took []time.Duration
	for range 10 {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t, "", "l1", "m1", "p1")
			defer m.close()
			l := m.leader(3, 3)
			first := m.join(m.up()[0], "before", "l")
			m.kill(l.name)
			start := time.Now()
			survivors := m.up()
			a := m.joinWithRetry(survivors[0], "after", survivors[1].self.Region)
			took = append(took, time.Since(start))
			if a.Epoch <= first.Epoch || a.Node != survivors[1].name || !a.Created {
				t.Errorf("%+v", a)
			}
			time.Sleep(gossipLag)
			if b := m.join(survivors[1], "later", l.self.Region); b.Node == l.name {
				t.Errorf("%s is dead", b.Node)
			}
			// The dead node is removed from the room that it served.
			if first.Node == l.name {
				m.wait("removal from the room", 30*time.Second, func() bool {
					_, ok := state.Serving(survivors[0].raft.State().Room("before"), l.name)
					return !ok
				})
			}
		})
	}
	slices.Sort(took)
	if t.Logf("%v", took); len(took) == 10 && took[6] > 5*time.Second {
		t.Error("more than three of 10 took over 5 s")
	}
}

func TestConcurrentJoinsCreateOneRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		got := make(chan Assignment, 3)
		for _, n := range m.up() {
			go func() { got <- m.join(n, "a", n.self.Region) }()
		}
		created := 0
		for range 3 {
			a := <-got
			if a.Epoch != 1 {
				t.Errorf("%+v", a)
			}
			if a.Created {
				created++
			}
		}
		if created != 1 {
			t.Errorf("created %d times", created)
		}
	})
}

// A room stays open while any node has participants, closes when it is empty on all nodes, and gets a higher epoch when
// it is recreated.
func TestRoomClosesWhenAllNodesAreEmpty(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		l1, p1 := m.node("l1"), m.node("p1")
		a := m.join(l1, "a", "l")
		b := m.join(p1, "a", "p")
		l1.setParticipants(a, 2)
		p1.setParticipants(b, 0)
		time.Sleep(10 * time.Minute)
		for _, n := range m.up() {
			if n.raft.State().Room("a").GetEpoch() != a.Epoch {
				t.Fatalf("%s: the room closed with two participants in it", n.name)
			}
		}
		for _, n := range []*node{l1, p1} {
			n.mu.Lock()
			delete(n.rooms, "a") // all participants have left, so the service now reports the room as empty
			n.mu.Unlock()
		}
		m.wait("closing", defaultEmptyTimeout+time.Minute, func() bool { return p1.raft.State().Room("a") == nil })
		if c := m.join(p1, "a", "l"); c.Epoch <= a.Epoch || !c.Created {
			t.Errorf("%+v after epoch %d", c, a.Epoch)
		}
	})
}

// The Raft configuration grows to five voters across all regions, and shrinks again when a node leaves permanently.
func TestVotersFollowClusterSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		for i, name := range []string{"a1", "p2"} { // a1 sorts before the initial servers
			m.start(name, m.net.Host(name, name[:1], fmt.Sprintf("10.0.1.%d", i+1)), 3)
		}
		m.leader(5, 5)
		if got := m.node("l1").raft.State().Node("p2"); got.GetRegion() != "p" {
			t.Errorf("p2 is recorded as %v", got)
		}
		p2 := m.node("p2")
		p2.mu.Lock()
		p2.self.State = view.Left
		p2.mu.Unlock()
		m.wait("record that p2 left", time.Minute, func() bool {
			rec := m.node("l1").raft.State().Node("p2")
			return rec.GetState() == meshpb.NodeState_NODE_STATE_LEFT
		})
		m.kill("p2")
		m.leader(4, 3)
	})
}

// Nodes that start together do not wait one maintenance interval each for the Raft log.
func TestNewNodesAreAddedWithoutPause(t *testing.T) {
	const newNodes = 6
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		leader, started := m.leader(3, 3), time.Now()
		for i := range newNodes {
			name := fmt.Sprint("x", i)
			m.start(name, m.net.Host(name, "x", fmt.Sprintf("10.0.1.%d", i+1)), 3)
		}
		m.wait("all servers", time.Minute, func() bool { return len(leader.raft.Servers()) == 3+newNodes })
		if took := time.Since(started); took > newNodes/2*maintenanceInterval {
			t.Errorf("adding %d servers took %v", newNodes, took)
		}
	})
}

// A node whose store was corrupted while it was down rejoins as a new server and becomes a voter again. It never
// bootstraps its own cluster, even though its name sorts first.
func TestNodeWithDamagedStoreRejoins(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, dir, "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		m.join(m.node("p1"), "a", "p")
		old := m.node("l1")
		m.kill("l1")
		if err := os.Truncate(m.storeDir("l1")+"/raft.db", 0); err != nil {
			t.Fatal(err)
		}
		time.Sleep(gossipLag)
		m.net.Revive("l1")
		back := m.start("l1", old.host, 3)
		if !back.raft.Damaged() || back.raft.Incarnation() == old.raft.Incarnation() {
			t.Fatal("the damaged store was used")
		}
		m.wait("vote for the new server", time.Minute, func() bool {
			return slices.Contains(back.raft.Servers(), consensus.Server{Name: "l1", Incarnation: back.raft.Incarnation(), Voter: true})
		})
		m.leader(3, 3)
		if back.raft.State().Room("a") == nil {
			t.Error("the new server does not have the room")
		}
		for _, s := range back.raft.Servers() {
			if s.Incarnation == old.raft.Incarnation() {
				t.Error("the old server ID is still in the configuration")
			}
		}
	})
}

func TestClusterStateSurvivesRestartOfAllNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, dir, "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		a := m.join(m.node("p1"), "a", "p")
		names := []string{"l1", "m1", "p1"}
		for _, name := range names {
			m.kill(name)
		}
		for _, name := range names {
			m.net.Revive(name)
			m.start(name, m.node(name).host, 3)
		}
		m.leader(3, 3)
		m.wait("room after the restart", time.Minute, func() bool {
			b, ok := m.node("l1").svc.joinLocally(Request{Room: "a", Region: "p", Entry: "l1"})
			return ok && b.Epoch == a.Epoch
		})
		if b := m.join(m.node("m1"), "b", "m"); b.Epoch != a.Epoch+1 {
			t.Errorf("%+v after epoch %d", b, a.Epoch)
		}
	})
}

// A partitioned node rejects new rooms but still accepts joins to existing ones. After the partition heals, those joins
// are committed to Raft.
func TestNodeWithoutQuorumServesKnownRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		p1 := m.node("p1")
		m.join(p1, "a", "l")
		m.wait("room on p1", time.Second, func() bool { return p1.raft.State().Room("a") != nil })
		m.net.Isolate("p1")
		time.Sleep(10 * time.Second)
		start := time.Now()
		if _, err := p1.svc.Join(t.Context(), Request{Room: "new"}); !errors.Is(err, ErrNoQuorum) {
			t.Errorf("new room: %v", err)
		}
		if d := time.Since(start); d > noQuorumTimeout+2*retryDelay {
			t.Errorf("refused after %v", d)
		}
		if a := m.join(p1, "a", "l"); a.Node != "l1" || a.Unrecorded {
			t.Errorf("%+v", a)
		}
		if a := m.join(p1, "a", "p"); a.Node != "p1" || !a.Unrecorded {
			t.Errorf("%+v", a)
		}
		m.net.Rejoin("p1")
		m.wait("record that p1 serves the room", 30*time.Second, func() bool {
			_, ok := state.Serving(m.node("m1").raft.State().Room("a"), "p1")
			return ok
		})
	})
}

func TestNodeMissingOnlyInGossipKeepsRooms(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		l := m.leader(3, 3)
		var other *node
		for _, n := range m.up() {
			if n != l {
				other = n
			}
		}
		a := m.join(l, "a", other.self.Region)
		if a.Node != other.name {
			t.Fatalf("%+v", a)
		}
		setMissing := func(on bool) {
			m.mu.Lock()
			defer m.mu.Unlock()
			delete(m.gone, other.name)
			if on {
				m.gone[other.name] = time.Now().Add(-gossipLag)
			}
		}
		setMissing(true)
		time.Sleep(time.Minute)
		if _, ok := state.Serving(l.raft.State().Room("a"), other.name); !ok {
			t.Error("the node was removed from its room")
		}
		setMissing(false)
	})
}

// Leadership moves to the voter with the lowest RTTs to the other nodes, and stays there.
func TestLeadershipMovesToCentralNode(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		far := m.leader(3, 3)
		rtt := map[[2]string]time.Duration{}
		var middle string
		for _, n := range m.up() {
			if n != far {
				rtt[view.Pair(far.name, n.name)] = 150 * time.Millisecond
				middle = n.name
			}
		}
		rtt[view.Pair(far.name, middle)] = 60 * time.Millisecond
		for _, n := range m.up() {
			if n != far && n.name != middle {
				rtt[view.Pair(middle, n.name)] = 60 * time.Millisecond
			}
		}
		m.mu.Lock()
		m.rtt = rtt
		m.mu.Unlock()
		time.Sleep(transferAfter + time.Minute)
		l := m.leader(3, 3)
		if l.name != middle {
			t.Errorf("%s leads, want %s", l.name, middle)
		}
		if got := l.raft.Timings().Heartbeat; got != 1500*time.Millisecond {
			t.Errorf("heartbeat %v, want ten times the longest round trip", got)
		}
		time.Sleep(2 * transferAfter)
		if now := m.leader(3, 3); now != l {
			t.Errorf("the leadership moved again, to %s", now.name)
		}
	})
}
