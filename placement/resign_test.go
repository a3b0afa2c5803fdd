package placement

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/policy"
	meshpb "maille/proto/mesh"
)

// Fault tolerance is the number of voters that can still fail. If the stopping nodes had crashed instead, it would be the
// value before the first step.
func TestHandoverNeverLowersFaultTolerance(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.IntRange(3, 8).Draw(t, "size")
		m := membership{self: "0", observed: observedFrom(t0)}
		for i := range size {
			name, fates := fmt.Sprint(i), []string{"stays", "stays", "stops", "left", "crashed"}
			if i == 0 {
				fates = fates[:3]
			}
			m.servers = append(m.servers, consensus.Server{Name: name, Voter: i < policy.VoterCount(size)})
			fate := rapid.SampledFrom(fates).Draw(t, "fate")
			n := view.Node{Name: name, Region: rapid.SampledFrom([]string{"p", "l", "m"}).Draw(t, "region"), Voter: fate != "stops"}
			if fate == "left" {
				n.State = view.Left
			}
			if fate != "crashed" {
				m.view.Nodes = append(m.view.Nodes, n)
				m.observed.presences[name], m.observed.nodeReports[name] = presence{presentSince: t0.Add(-time.Hour)}, nodeReport{at: t0}
			}
		}
		voters := func() int { return countFunc(m.servers, func(s consensus.Server) bool { return s.Voter }) }
		tolerance := func(up func(string) bool) int {
			return countFunc(m.servers, func(s consensus.Server) bool { return s.Voter && up(s.Name) }) - voters()/2 - 1
		}
		if tolerance(m.running) < 0 || !m.handingOver() {
			return
		}
		afterCrash := tolerance(m.staying)
		for steps := 0; ; steps++ {
			step, ok := m.nextVoter()
			if !ok {
				break
			}
			if step.action == "transfer" {
				m.self = step.server.Name
			} else {
				m.servers[slices.Index(m.servers, step.server)].Voter = step.action == "promote"
			}
			if steps > 3*size || voters() < 3 || tolerance(m.running) < 0 || tolerance(m.staying) < afterCrash {
				t.Fatalf("step %d, %s %s, leaves %v", steps, step.action, step.server.Name, m.servers)
			}
		}
		if stay := countFunc(m.servers, func(s consensus.Server) bool { return m.staying(s.Name) }); stay >= 2 && tolerance(m.staying) < 0 {
			t.Fatalf("%d nodes stay without a quorum: %v", stay, m.servers)
		}
	})
}

// shutDown stops nodes cleanly and concurrently.
func (m *mesh) shutDown(nodes ...*node) {
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			n.svc.Resign(m.t.Context(), func(voter bool) {
				n.mu.Lock()
				defer n.mu.Unlock()
				n.self.Voter = voter
			})
			n.mu.Lock()
			n.self.State = view.Left
			n.mu.Unlock()
			m.kill(n.name)
		})
	}
	wg.Wait()
}

// followers returns the nodes other than the leader that are voters, or that are not.
func (m *mesh) followers(leader *node, voter bool) (out []*node) {
	for _, s := range leader.raft.Servers() {
		if s.Voter == voter && s.Name != leader.name {
			out = append(out, m.node(s.Name))
		}
	}
	return out
}

func TestMajorityOfVotersStopsTogether(t *testing.T) {
	for _, withLeader := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m := newMesh(t, "", "p1", "p2", "p3", "p4", "p5", "p6")
			defer m.close()
			leader := m.leader(6, 5)
			stopping := m.followers(leader, true)[:3]
			if withLeader {
				stopping[0] = leader
			}
			m.shutDown(stopping...)
			m.leader(3, 3)
		})
	}
}

// Promoting the crashed node would leave two running voters of four.
func TestVoteIsNotHandedToACrashedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "p1", "p2", "p3", "p4")
		defer m.close()
		leader := m.leader(4, 3)
		time.Sleep(settleTime)
		m.kill(m.followers(leader, false)[0].name)
		m.shutDown(m.followers(leader, true)[0])
		time.Sleep(settleTime)
		m.join(m.leader(4, 3), "a", "p")
	})
}

func TestOneOfThreeKeepsItsVoteUntilRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		stopped := m.leader(3, 3)
		m.join(stopped, "a", stopped.self.Region)
		m.shutDown(stopped)
		time.Sleep(2 * maintenanceInterval)
		if serving := m.up()[0].raft.State().Room("a").GetServing(); len(serving) > 0 {
			t.Errorf("the room is still served by %v", serving)
		}
		time.Sleep(replaceVoterAfter + holdDown)
		if _, err := m.leader(3, 3).svc.Submit(t.Context(), &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
			Node: stopped.name, Incarnation: stopped.self.Incarnation, Region: stopped.self.Region, State: meshpb.NodeState_NODE_STATE_LEFT,
		}}}); err != nil {
			t.Fatal(err)
		}
		m.leader(2, 1)
	})
}
