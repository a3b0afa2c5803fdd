package admin

import (
	"cmp"
	"slices"
	"strings"

	"maille/node/admin/summary"
	adminpb "maille/proto/admin"
)

// summaryLinkLimit is the number of unhealthy links that a summary lists. A partition can break thousands; the problems
// describe those, and operators read only the worst.
const summaryLinkLimit = 20

// collector merges the reports of the other nodes into this node's status. It does no I/O.
type collector struct {
	req      *adminpb.StatusRequest
	out      *adminpb.StatusResponse
	nodes    map[string]*adminpb.NodeStatus
	rooms    map[string]*adminpb.RoomStatus
	reported map[string][]*adminpb.Problem // by reporting node
	leader   string                        // as another node reports it
	waiting  bool                          // some node is not in a cluster
}

func newCollector(local *adminpb.StatusResponse, req *adminpb.StatusRequest, own []*adminpb.Problem) *collector {
	local.Summary, local.RoomsTotal = req.GetSummary() && summary.Large(local), uint32(len(local.Rooms))
	c := &collector{
		req: req, out: local, reported: map[string][]*adminpb.Problem{local.Self: own},
		nodes: make(map[string]*adminpb.NodeStatus, len(local.Nodes)), rooms: make(map[string]*adminpb.RoomStatus, len(local.Rooms)),
	}
	c.waiting = local.Waiting != ""
	for _, n := range local.Nodes {
		c.nodes[n.Name] = n
	}
	for _, r := range local.Rooms {
		c.rooms[r.Name] = r
	}
	return c
}

// peerRequest returns the request for the other nodes.
func (c *collector) peerRequest() *adminpb.StatusRequest {
	return &adminpb.StatusRequest{LocalOnly: true, Summary: c.out.Summary, LinksOf: c.req.GetLinksOf()}
}

// ownReport reduces a node's status to what the collector of another node needs.
func ownReport(s *adminpb.StatusResponse, req *adminpb.StatusRequest) *adminpb.StatusResponse {
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n *adminpb.NodeStatus) bool { return n.Name != s.Self })
	if req.GetSummary() {
		s.Links = slices.DeleteFunc(s.Links, func(l *adminpb.LinkStatus) bool {
			return summary.LinkProblem(l) == "" && !endsAt(l, req.GetLinksOf())
		})
	}
	return s
}

func endsAt(l *adminpb.LinkStatus, node string) bool { return l.Node == node || l.Peer == node }

// add merges the report of a node.
func (c *collector) add(node string, report *adminpb.StatusResponse, err error) {
	m := c.nodes[node]
	if m.Silent = err != nil; m.Silent {
		return
	}
	c.reported[node] = report.GetProblems()
	c.waiting = c.waiting || report.GetWaiting() != ""
	if report.GetQuorum() {
		c.leader = report.GetLeader()
	}
	c.out.OtherLinks = append(c.out.OtherLinks, report.GetLinks()...)
	for _, own := range report.GetNodes() {
		if own.Name == node {
			m.Rooms, m.Participants, m.Tracks = own.Rooms, own.Participants, own.Tracks
			m.CertExpiresMs, m.CertError = own.CertExpiresMs, own.CertError
			m.DiskFree, m.DiskError = own.DiskFree, own.DiskError
			m.Settings, m.KeyConflicts = own.Settings, own.KeyConflicts
			m.ExampleKeys, m.ShortKeys = own.ExampleKeys, own.ShortKeys
			m.CutOff, m.RaftError, m.Copying = own.CutOff, own.RaftError, own.Copying
			m.Shedding, m.SheddingCause = own.Shedding, own.SheddingCause
		}
	}
	for _, r := range report.GetRooms() {
		if known := c.rooms[r.Name]; known != nil && known.Epoch == r.Epoch {
			known.Participants = max(known.Participants, r.Participants)
		}
	}
}

// finish returns the status of the cluster. more lists the problems that the status itself does not show.
func (c *collector) finish(more []*adminpb.Problem) *adminpb.StatusResponse {
	out := c.out
	out.Rooms = chooseRooms(out.Rooms, c.req.GetFindRoom(), int(c.req.GetMostRooms()))
	out.Closed = allDrained(out.Nodes)
	quorum := quorumProblems(out, c.leader)
	if lost := c.lostQuorum(); lost != nil {
		quorum = []*adminpb.Problem{lost}
	}
	out.Problems = urgentFirst(slices.Concat(problems(out, quorum), more, mergeProblems(out, c.reported)))
	out.RestartRisk = restartRisk(out, "")
	for _, m := range out.Nodes {
		m.RestartRisk = restartRisk(out, m.Name)
	}
	unhealthy := summary.UnhealthyLinks(out)
	out.UnhealthyLinks = uint32(len(unhealthy))
	if out.Summary {
		out.Problems = summary.GroupProblems(out)
		worst := unhealthy[:min(len(unhealthy), summaryLinkLimit)]
		out.OtherLinks = slices.DeleteFunc(out.OtherLinks, func(l *adminpb.LinkStatus) bool {
			return !slices.Contains(worst, l) && !endsAt(l, c.req.GetLinksOf())
		})
		for _, m := range out.Nodes {
			m.Settings = nil
		}
	}
	return out
}

// chooseRooms returns the rooms whose names or titles contain text. If limit is not 0, it returns at most that many,
// largest first.
func chooseRooms(all []*adminpb.RoomStatus, text string, limit int) []*adminpb.RoomStatus {
	text = strings.ToLower(text)
	found := slices.DeleteFunc(all, func(r *adminpb.RoomStatus) bool {
		return !strings.Contains(strings.ToLower(r.Name), text) && !strings.Contains(strings.ToLower(r.Title), text)
	})
	if limit == 0 {
		return found
	}
	slices.SortStableFunc(found, func(a, b *adminpb.RoomStatus) int { return cmp.Compare(b.Participants, a.Participants) })
	return found[:min(limit, len(found))]
}
