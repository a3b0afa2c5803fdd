package policy

import (
	"cmp"
	"slices"
)

// MaxVoters limits the number of Raft voters, because every commit waits for a majority. With five voters a commit
// waits for the third-fastest server; with seven it would wait for the fourth-fastest.
const MaxVoters = 5

// VoterCount returns the number of voters in a cluster of n nodes. It is odd, unless n is 0.
func VoterCount(n int) int {
	n = min(n, MaxVoters)
	if n > 0 && n%2 == 0 {
		n--
	}
	return n
}

// Candidate is a node that may be a voter.
type Candidate struct {
	Name, Region string
	Central      bool // its region is near enough to most nodes for quick elections
	Votes, Leads bool // its current role
}

// SpreadVoters selects up to count names, round-robin across the regions. It prefers central regions, then current voters,
// then the leader, then the first name, and sorts from in that order.
func SpreadVoters(from []Candidate, count int) []string {
	slices.SortFunc(from, func(a, b Candidate) int {
		return cmp.Or(trueFirst(a.Central, b.Central), trueFirst(a.Votes, b.Votes), trueFirst(a.Leads, b.Leads), cmp.Compare(a.Name, b.Name))
	})
	var out []string
	taken := make([]bool, len(from))
	for len(out) < min(count, len(from)) {
		regions := map[string]bool{}
		for i, v := range from {
			if !taken[i] && !regions[v.Region] && len(out) < count {
				taken[i], regions[v.Region] = true, true
				out = append(out, v.Name)
			}
		}
	}
	slices.Sort(out)
	return out
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}
