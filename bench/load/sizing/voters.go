package sizing

import (
	"cmp"
	"slices"
	"time"

	"maille/placement/policy"
)

// Raft says where the voters go.
type Raft struct {
	// Voters are the nodes to start first. They keep their votes while they run.
	Voters []string `json:"voters"`
	// CommitMS is the RTT from the best placed voter to a majority.
	CommitMS float64 `json:"commit_ms"`
	// VotersByName and CommitByNameMS are the choice of a leader that has no voters to prefer.
	VotersByName   []string `json:"voters_by_name"`
	CommitByNameMS float64  `json:"commit_by_name_ms"`
}

// raft recommends voters in the most central regions. No setting selects voters, but the leader prefers the current ones,
// so an operator chooses them by the order in which nodes start.
func (c *cluster) raft(users []Users) Raft {
	distance := make([]float64, len(c.regions)) // the mean RTT to a user, times the number of users
	for i, r := range c.regions {
		for j, rtt := range r.rtt {
			distance[i] += rtt.Seconds() * float64(users[j].Count)
		}
	}
	central := slices.Clone(c.nodes)
	slices.SortStableFunc(central, func(a, b node) int { return cmp.Compare(distance[a.region], distance[b.region]) })
	count := policy.VoterCount(len(c.nodes))
	var founders []string
	for round := 1; len(founders) < count; round++ {
		seen := make([]int, len(c.regions))
		for _, n := range central {
			if seen[n.region]++; seen[n.region] == round && len(founders) < count {
				founders = append(founders, n.name)
			}
		}
	}
	r := Raft{Voters: c.voters(founders), VotersByName: c.voters(nil)}
	r.CommitMS, r.CommitByNameMS = c.commitMS(r.Voters), c.commitMS(r.VotersByName)
	return r
}

// voters returns the leader's choice once all nodes run, given the current voters.
func (c *cluster) voters(current []string) []string {
	candidates, distances := make([]policy.Candidate, len(c.nodes)), policy.RegionDistances(c.view)
	for i, n := range c.nodes {
		region, votes := c.regions[n.region].name, slices.Contains(current, n.name)
		candidates[i] = policy.Candidate{Name: n.name, Region: region, Central: distances.Central(region, votes), Votes: votes}
	}
	return policy.SpreadVoters(candidates, policy.VoterCount(len(candidates)))
}

func (c *cluster) commitMS(voters []string) float64 {
	var commits []time.Duration
	for _, leader := range voters {
		rtts := make([]time.Duration, len(voters))
		for i, other := range voters {
			if other != leader {
				rtts[i] = c.regions[c.nodes[c.index[leader]].region].rtt[c.nodes[c.index[other]].region]
			}
		}
		slices.Sort(rtts)
		commits = append(commits, rtts[len(rtts)/2])
	}
	return round(slices.Min(commits).Seconds() * 1000)
}
