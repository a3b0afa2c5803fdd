package part

import (
	"cmp"
	"maps"
	"slices"

	pb "maille/proto/sessions"
)

const (
	// failedJoinMS is the poor time that a failed join counts as in the ranking.
	failedJoinMS = 60_000
	// networkLimit caps the memory of one ranking at about 30 MiB. Half of it is reserved for networks with poor time.
	networkLimit = 100_000
)

// Networks sums sessions by prefix.
type Networks map[string]*pb.Network

// AddPart counts a part, without the problems that its network cannot have caused.
func (ns Networks) AddPart(p *pb.Session) {
	if p.Prefix == "" || Refused(p) {
		return
	}
	n := &pb.Network{Prefix: p.Prefix, Sessions: 1, Totals: new(pb.Totals), Regions: []string{p.Region}}
	addTotals(n.Totals, p.Totals)
	n.Totals.FairMs, n.Totals.PoorMs = 0, 0
	for _, f := range p.Findings {
		if f.Cause != pb.Cause_SPEAKER_UPLINK && f.Cause != pb.Cause_REGION_LINK && f.Cause != pb.Cause_NODE_OVERLOAD {
			n.Totals.FairMs += f.FairMs
			n.Totals.PoorMs += f.PoorMs
		}
	}
	if p.JoinFailure != "" {
		n.FailedJoins = 1
	} else if n.Totals.PoorMs > 0 {
		n.PoorSessions = 1
	}
	ns.Add(n)
}

// Add adds the sums of a network.
func (ns Networks) Add(n *pb.Network) {
	sum := ns[n.Prefix]
	if sum == nil {
		if len(ns) >= networkLimit || len(ns) >= networkLimit/2 && poorTime(n) == 0 {
			return
		}
		sum = &pb.Network{Prefix: n.Prefix, Totals: new(pb.Totals)}
		ns[n.Prefix] = sum
	}
	sum.Sessions += n.Sessions
	sum.PoorSessions += n.PoorSessions
	sum.FailedJoins += n.FailedJoins
	addTotals(sum.Totals, n.Totals)
	for _, region := range n.Regions {
		if i, found := slices.BinarySearch(sum.Regions, region); !found {
			sum.Regions = slices.Insert(sum.Regions, i, region)
		}
	}
}

// Worst returns up to limit networks, the worst first.
func (ns Networks) Worst(limit int) []*pb.Network {
	all := slices.SortedFunc(maps.Values(ns), func(a, b *pb.Network) int {
		return cmp.Or(cmp.Compare(poorTime(b), poorTime(a)), cmp.Compare(b.Totals.FairMs, a.Totals.FairMs),
			cmp.Compare(b.Sessions, a.Sessions), cmp.Compare(a.Prefix, b.Prefix))
	})
	return all[:min(len(all), limit)]
}

func poorTime(n *pb.Network) int64 { return n.Totals.GetPoorMs() + failedJoinMS*int64(n.FailedJoins) }
