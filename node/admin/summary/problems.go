package summary

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	adminpb "maille/proto/admin"
)

// The values of Problem.kind.
const (
	NodeMissing         = "node_missing"
	NodeSilent          = "node_silent"
	NodeUnverified      = "node_unverified"
	NodeDraining        = "node_draining"
	CertificateExpired  = "certificate_expired"
	CertificateExpiring = "certificate_expiring"
	CertificateUnusable = "certificate_unusable"
	DiskFailing         = "disk_failing"
	DiskLow             = "disk_low"
	NodeCutOff          = "node_cut_off"
	MediaUnreachable    = "media_unreachable"
	ClockOffset         = "clock_offset"
	DiskSlow            = "disk_slow"
	RaftStopped         = "raft_stopped"
	QuorumLost          = "quorum_lost"
	LinkDetour          = "link_detour"
	LinkDown            = "link_down"
	LinkCongested       = "link_congested"
	LinkLossy           = "link_lossy"
	LinkReordering      = "link_reordering"
	PoorCalls           = "poor_calls"
)

// headlines describe a group of problems, by kind. Each follows the size of the group.
var headlines = map[string]string{
	NodeMissing:         "nodes are missing",
	NodeSilent:          "nodes do not answer",
	NodeUnverified:      "nodes are unverified and are assigned no participants",
	NodeDraining:        "nodes are draining or drained",
	CertificateExpired:  "nodes have an expired certificate",
	CertificateExpiring: "nodes have a certificate that expires soon",
	CertificateUnusable: "nodes cannot use their new certificate",
	DiskFailing:         "nodes cannot write their data",
	DiskLow:             "nodes are low on disk space",
	NodeCutOff:          "nodes cannot exchange media with most others",
	MediaUnreachable:    "nodes are unreachable for clients' media",
	ClockOffset:         "nodes have a wrong clock",
	DiskSlow:            "nodes have a slow disk",
	RaftStopped:         "nodes have stopped their Raft server",
	LinkDetour:          "links take a detour",
	LinkDown:            "links are down",
	LinkCongested:       "links are congested",
	LinkLossy:           "links are lossy",
	LinkReordering:      "links reorder packets",
	PoorCalls:           "nodes had poor call quality in the last minute",
}

// groupSize is the number of similar problems from which they are grouped. Fewer are worth their details.
const groupSize = 3

// GroupProblems returns the problems of s, with one entry in place of each group of similar problems. Problems are
// similar if they are of one kind, or if several nodes have the same text.
func GroupProblems(s *adminpb.StatusResponse) []*adminpb.Problem {
	key := func(p *adminpb.Problem) string { return cmp.Or(p.Kind, p.Text) }
	groups := make(map[string][]*adminpb.Problem)
	for _, p := range s.Problems {
		groups[key(p)] = append(groups[key(p)], p)
	}
	var out []*adminpb.Problem
	for _, p := range s.Problems {
		switch group := groups[key(p)]; {
		case len(group) < groupSize:
			out = append(out, p)
		case p == group[0]:
			out = append(out, &adminpb.Problem{Urgent: p.Urgent, Kind: p.Kind, Text: describe(group, s.Nodes), Next: advice(p)})
		}
	}
	return out
}

// advice returns the suggested action of p without the name of its node, which is the last argument of the command.
func advice(p *adminpb.Problem) string {
	if command, named := strings.CutSuffix(p.Next, " "+p.Node); named {
		return "for each node, " + command + " NODE"
	}
	return p.Next
}

func describe(group []*adminpb.Problem, nodes []*adminpb.NodeStatus) string {
	first := group[0]
	if len(first.Link) > 0 {
		return fmt.Sprintf("%d %s, %s", len(group), headlines[first.Kind], locate(group, nodes))
	}
	var names []string
	for _, p := range group {
		names = append(names, p.Node)
	}
	if first.Kind == "" {
		return fmt.Sprintf("%d nodes (%s): %s", len(group), Names(names), first.Text)
	}
	return fmt.Sprintf("%d %s: %s", len(group), headlines[first.Kind], Names(names))
}

// locate names what a group of links has in common, which is where to look for the cause: one node, the path between
// two regions, or one region.
func locate(group []*adminpb.Problem, nodes []*adminpb.NodeStatus) string {
	regions := make(map[string]string, len(nodes))
	for _, n := range nodes {
		regions[n.Name] = n.Region
	}
	byNode, byPath, byRegion := make(map[string]int), make(map[string]int), make(map[string]int)
	for _, p := range group {
		byNode["to or from "+p.Link[0]]++
		byNode["to or from "+p.Link[1]]++
		a, b := regions[p.Link[0]], regions[p.Link[1]]
		byRegion["to or from region "+a]++
		if a == b {
			byPath["within region "+a]++
		} else {
			byPath["between regions "+min(a, b)+" and "+max(a, b)]++
			byRegion["to or from region "+b]++
		}
	}
	var place string
	most := 0
	for _, counts := range []map[string]int{byNode, byPath, byRegion} {
		// A wider place always has at least as many links, so it must have clearly more to replace a narrower one.
		narrower := most
		for _, name := range slices.Sorted(maps.Keys(counts)) {
			if n := counts[name]; n > most && 2*n > 3*narrower {
				place, most = name, n
			}
		}
	}
	if most == len(group) {
		return "all " + place
	}
	return fmt.Sprintf("%d of them %s", most, place)
}
