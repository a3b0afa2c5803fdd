package admin

import (
	"fmt"
	"slices"

	"maille/mesh/view"
	"maille/node/admin/summary"
	"maille/placement/consensus"
	adminpb "maille/proto/admin"
)

// quorumProblems explains why the reporting node has no leader. leader is the one that another node reports, or "".
func quorumProblems(s *adminpb.StatusResponse, leader string) []*adminpb.Problem {
	p := &adminpb.Problem{Urgent: true}
	switch {
	case s.Waiting != "":
		p.Text, p.Next = fmt.Sprintf("%s has not joined a cluster yet: %s", s.Self, s.Waiting), s.WaitingHint
	case s.Quorum:
		return nil
	case leader != "":
		p.Node, p.Text = s.Self, "has no contact with "+leader+", which the other nodes follow as their leader"
		p.Next = "check its disk, and TCP port 7884 between them"
	default:
		p.Text = "the cluster has no leader: meetings continue, but new rooms are not recorded"
		p.Next = "start the missing voters; if they are running, they may have a leader: run there  maille status"
		if allAnswer(s) {
			p.Next = "if this persists, check the voters' disks and logs, and TCP port 7884 between them"
		}
	}
	return []*adminpb.Problem{p}
}

func allAnswer(s *adminpb.StatusResponse) bool {
	return !slices.ContainsFunc(s.Nodes, func(n *adminpb.NodeStatus) bool {
		return n.Stale || n.Silent || n.State == view.Left.String() && n.Raft != "none"
	})
}

// lostStore reports whether a Raft server's node now runs with another store, and so can no longer vote as that server.
func lostStore(server consensus.Server, v view.Snapshot) bool {
	n, ok := v.Node(server.Name)
	return ok && n.Incarnation != "" && n.Incarnation != server.Incarnation
}

// lostQuorumProblems reports that too few of the voters that this node knows have kept their store to elect a leader.
// The collector confirms it; see collector.lostQuorum.
func lostQuorumProblems(servers []consensus.Server, v view.Snapshot) []*adminpb.Problem {
	var lost []string
	voters := 0
	for _, server := range servers {
		if !server.Voter {
			continue
		}
		voters++
		if lostStore(server, v) {
			lost = append(lost, server.Name)
		}
	}
	if len(lost) == 0 || voters-len(lost) > voters/2 {
		return nil
	}
	slices.Sort(lost)
	return []*adminpb.Problem{{
		Urgent: true, Kind: summary.QuorumLost,
		Text: fmt.Sprintf("the cluster cannot elect a leader: %d of %d voters have lost their data (%s)",
			len(lost), voters, summary.Names(lost)),
		Next: "if their data_dir is only unmounted, restart them with it; otherwise stop all nodes, " +
			"and run on those that kept their data:  maille cluster recover -c /etc/maille/node.yaml",
	}}
}

// lostQuorum removes the reports of lostQuorumProblems from c.reported, and returns one if the other nodes confirm it.
// The reporter's list of voters may be outdated, and nodes that do not answer may have a quorum among themselves.
// Recovering would then create a second cluster.
func (c *collector) lostQuorum() (lost *adminpb.Problem) {
	for _, n := range c.out.Nodes {
		problems := c.reported[n.Name]
		i := slices.IndexFunc(problems, func(p *adminpb.Problem) bool { return p.Kind == summary.QuorumLost })
		if i >= 0 {
			lost = problems[i]
			c.reported[n.Name] = slices.Delete(problems, i, i+1)
		}
	}
	if c.out.Quorum || c.leader != "" || !c.waiting || !allAnswer(c.out) {
		return nil
	}
	return lost
}
