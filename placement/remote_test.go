package placement

import (
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
)

// A node's name starts with its region. The first voter is the leader.
func TestVotersLeaveRemoteRegions(t *testing.T) {
	const ms = time.Millisecond
	// Each RTT is the sum of two regions' distances from a hub. The RTTs of region u are unknown.
	fromHub := map[byte]time.Duration{'a': 120 * ms, 'b': 100 * ms, 'c': 40 * ms, 'l': 3 * ms, 'm': 5 * ms, 'n': 4 * ms, 'o': ms, 'p': 0}
	for _, tc := range []struct{ name, voters, others, want string }{
		{"remote voters are replaced", "p1 a1 b1 l1 m1", "a2 n1 o1 p2", "l1 m1 n1 o1 p1"},
		{"a remote leader hands over", "a1 l1 m1 n1 o1", "b1 p1", "l1 m1 n1 o1 p1"},
		{"three voters", "p1 a1 l1", "m1", "l1 m1 p1"},
		{"the spread comes first", "p1 a1 b1 l1 m1", "l2 m2 p2", "a1 b1 l1 m1 p1"},
		{"a voter between the limits stays", "p1 c1 l1 m1 n1", "o1", "c1 l1 m1 n1 p1"},
		{"a server between the limits replaces nobody", "p1 a1 l1 m1 n1", "c1", "a1 l1 m1 n1 p1"},
		{"nor does an unmeasured one", "p1 a1 l1 m1 n1", "u1", "a1 l1 m1 n1 p1"},
		{"an unmeasured voter stays", "p1 l1 m1 n1 u1", "o1", "l1 m1 n1 p1 u1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			voters := strings.Fields(tc.voters)
			m := membership{self: voters[0], observed: observedFrom(t0), view: view.Snapshot{RTT: make(map[[2]string]time.Duration)}}
			for _, name := range slices.Sorted(strings.FieldsSeq(tc.voters + " " + tc.others)) {
				for _, other := range m.view.Nodes {
					if name[0] != 'u' && other.Region != "u" {
						m.view.RTT[view.Pair(name, other.Name)] = fromHub[name[0]] + fromHub[other.Name[0]]
					}
				}
				m.servers = append(m.servers, consensus.Server{Name: name, Voter: slices.Contains(voters, name)})
				m.view.Nodes = append(m.view.Nodes, view.Node{Name: name, Region: name[:1], Voter: true})
				m.observed.presences[name], m.observed.nodeReports[name] = presence{presentSince: t0.Add(-time.Hour)}, nodeReport{at: t0}
			}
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
				if steps > 10 || countFunc(m.servers, func(s consensus.Server) bool { return s.Voter }) < len(voters) {
					t.Fatalf("step %d, %s %s, leaves %v", steps, step.action, step.server.Name, m.servers)
				}
			}
			var got []string
			for _, s := range m.servers {
				if s.Voter {
					got = append(got, s.Name)
				}
			}
			if strings.Join(got, " ") != tc.want || !m.votes(m.self) {
				t.Errorf("the voters are %v with the leader %s, want %s", got, m.self, tc.want)
			}
		})
	}
}
