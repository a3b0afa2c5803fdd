package placement

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
)

// Nodes that are known only through gossip are not added to Raft, and do not block other nodes from being added.
func TestUnverifiedNodesAreNotAddedToRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		m.leader(3, 3)
		m.mu.Lock()
		for name, ip := range map[string]string{"a1": "10.0.1.1", "b1": "10.0.1.2"} {
			m.unverified = append(m.unverified, view.Node{Name: name, Region: "l", Incarnation: "forged", Voter: true})
			m.nodes[name], m.gone[name] = &node{name: name, host: m.net.Host(name, "l", ip)}, time.Time{}
		}
		m.mu.Unlock()
		m.start("z1", m.net.Host("z1", "z", "10.0.0.9"), 0)
		l := m.leader(4, 3)
		time.Sleep(4 * verifyBackoff.Max)
		for _, s := range l.raft.Servers() {
			if s.Incarnation == "forged" {
				t.Errorf("%s was added", s.Name)
			}
		}
		if !(membership{servers: l.raft.Servers()}).has("z1") {
			t.Errorf("z1 was not added: %v", l.raft.Servers())
		}
	})
}

// Participants are not sent to a node that is known only through gossip, even if it appears to be the nearest.
func TestUnverifiedNodesGetNoParticipants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		l := m.leader(3, 3)
		m.mu.Lock()
		m.unverified = append(m.unverified, view.Node{Name: "x1", Region: "x", Incarnation: "forged", Voter: true})
		m.nodes["x1"], m.gone["x1"] = &node{name: "x1", host: m.net.Host("x1", "x", "10.0.1.1")}, time.Time{}
		m.mu.Unlock()
		for _, n := range m.up() {
			for _, room := range []string{"first", "first", n.name} {
				a, err := n.svc.Join(t.Context(), Request{Room: room, Region: "x"})
				if err != nil || a.Node == "x1" {
					t.Errorf("%s sends to %q: %v", n.name, a.Node, err)
				}
			}
		}
		for room := range l.raft.State().Rooms() {
			for _, name := range state.ServingNodes(room) {
				if name == "x1" {
					t.Errorf("x1 serves %s", room.Name)
				}
			}
		}
	})
}

// A restarting node appears in gossip before it can respond to the leader. It is re-added soon after it starts
// responding.
func TestRestartedNodeIsReadded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1", "p2")
		defer m.close()
		l := m.leader(4, 3)
		var old *node
		for _, n := range m.up() {
			if n != l {
				old = n
			}
		}
		m.kill(old.name)
		time.Sleep(10 * time.Second)
		m.net.Revive(old.name)
		starting := view.Node{Name: old.name, Region: old.name[:1], Incarnation: "starting", Voter: true}
		m.mu.Lock()
		m.unverified = append(m.unverified, starting)
		m.mu.Unlock()
		time.Sleep(1500 * time.Millisecond) // the leader's first call to it is refused
		m.mu.Lock()
		m.unverified = nil
		m.mu.Unlock()
		again := m.start(old.name, old.host, 3)
		start := time.Now()
		m.wait("restarted node among Raft's servers", 2*time.Minute, func() bool {
			for _, s := range l.raft.Servers() {
				if s.Name == again.name && s.Incarnation == again.raft.Incarnation() {
					return true
				}
			}
			return false
		})
		if took := time.Since(start); took > 3*time.Second {
			t.Errorf("re-added after %v", took)
		}
	})
}
