package summary

import (
	"cmp"
	"slices"

	"maille/mesh/view"
	adminpb "maille/proto/admin"
)

// highLoss is the packet loss rate on a link above which participants notice it, even though most lost packets are
// retransmitted.
const highLoss = 0.05

// highReorderingMs is the reordering from which it is reported as a problem: the duration of an audio frame.
const highReorderingMs = 20

// LinkProblem returns LinkDown, LinkCongested, LinkDetour, LinkLossy or LinkReordering, or "" for a healthy link.
func LinkProblem(l *adminpb.LinkStatus) string {
	switch {
	case !l.Up:
		return LinkDown
	case l.EstimateBps > 0 && l.DemandBps > l.EstimateBps:
		return LinkCongested
	case l.Detour != "":
		return LinkDetour
	case l.Loss > highLoss:
		return LinkLossy
	case l.ReorderingMs >= highReorderingMs:
		return LinkReordering
	}
	return ""
}

var severity = map[string]int{LinkDown: 4, LinkCongested: 3, LinkDetour: 2, LinkLossy: 1, LinkReordering: 0}

// UnhealthyLinks returns the worse report for each pair of nodes whose link has a problem, worst first. It omits the
// links of a node that is missing or does not respond, because that node is the problem.
func UnhealthyLinks(s *adminpb.StatusResponse) []*adminpb.LinkStatus {
	present := make(map[string]bool, len(s.Nodes))
	for _, n := range s.Nodes {
		present[n.Name] = !n.Stale && !n.Silent && n.State != view.Left.String()
	}
	found := slices.DeleteFunc(slices.Concat(s.Links, s.OtherLinks), func(l *adminpb.LinkStatus) bool {
		return LinkProblem(l) == "" || !present[l.Node] || !present[l.Peer]
	})
	slices.SortFunc(found, func(a, b *adminpb.LinkStatus) int {
		return cmp.Or(severity[LinkProblem(b)]-severity[LinkProblem(a)], cmp.Compare(b.Loss, a.Loss), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Peer, b.Peer))
	})
	listed := make(map[[2]string]bool)
	var out []*adminpb.LinkStatus
	for _, l := range found {
		if pair := [2]string{min(l.Node, l.Peer), max(l.Node, l.Peer)}; !listed[pair] {
			listed[pair] = true
			out = append(out, l)
		}
	}
	return out
}
