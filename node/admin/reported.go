package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/node/admin/summary"
	"maille/placement/consensus"
	adminpb "maille/proto/admin"
)

// ownProblems returns the problems that this node's features report.
func (s *Service) ownProblems() (out []*adminpb.Problem) {
	for _, source := range s.cfg.Problems {
		out = append(out, source()...)
	}
	out = append(out, raftProblems(s.self, s.mesh.Raft().Failed(), s.mesh.Raft().Disk())...)
	out = append(out, lostQuorumProblems(s.mesh.Raft().Servers(), s.mesh.Members())...)
	return append(out, windowProblems(s.mesh.Links().WindowErr())...)
}

// raftError returns why a node takes no part in Raft, or "".
func raftError(failed error, disk consensus.DiskState) string {
	switch {
	case failed != nil:
		return "its Raft server has stopped: " + strings.TrimPrefix(failed.Error(), "consensus: ")
	case disk.Stalled > 0:
		return fmt.Sprintf("its disk has not completed a write for %v", disk.Stalled.Round(time.Second))
	}
	return ""
}

func raftProblems(self string, failed error, disk consensus.DiskState) []*adminpb.Problem {
	p := &adminpb.Problem{Node: self, Text: raftError(failed, disk), Kind: summary.DiskSlow, Next: "check its storage"}
	switch {
	case failed != nil:
		p.Urgent, p.Kind, p.Next = true, summary.RaftStopped, "repair its storage, then restart it"
	case disk.Stalled > 0:
		p.Urgent, p.Next = true, "check its storage; Raft resumes by itself"
	case disk.Slow:
		p.Text = "its disk is slow, which delays new rooms while it is the leader"
	case disk.Paused > 0:
		p.Text = fmt.Sprintf("its disk paused for %v within the last minute", disk.Paused.Round(time.Second))
	default:
		return nil
	}
	return []*adminpb.Problem{p}
}

// windowProblems warns if a program that embeds the node has changed the version of quic-go to one that links cannot
// tune.
func windowProblems(err error) []*adminpb.Problem {
	if err == nil {
		return nil
	}
	return []*adminpb.Problem{{
		Text: fmt.Sprintf("links that lose or reorder packets carry little video, "+
			"because this build's quic-go is not supported (%v)", err),
		Next: "build the program with the version of quic-go in maille's go.mod",
	}}
}

// mergeProblems lists each problem once, however many nodes report it. A problem that names no node gets the names of
// its reporters, unless all nodes report it.
func mergeProblems(s *adminpb.StatusResponse, byNode map[string][]*adminpb.Problem) (out []*adminpb.Problem) {
	type key struct{ node, text string }
	reporters := make(map[key][]string)
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		for _, p := range byNode[node] {
			k := key{p.Node, p.Text}
			if reporters[k] == nil {
				out = append(out, &adminpb.Problem{Urgent: p.Urgent, Node: p.Node, Text: p.Text, Next: p.Next, Kind: p.Kind})
			}
			reporters[k] = append(reporters[k], node)
		}
	}
	for _, p := range out {
		if nodes := reporters[key{p.Node, p.Text}]; p.Node == "" && len(nodes) < len(byNode) {
			p.Text += " (reported by " + nodeList(s, nodes) + ")"
		}
	}
	return out
}
