package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/mesh/view"
	"maille/node/room/media"
	"maille/node/telemetry/metrics"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/link"
)

// Status describes the cluster as this node sees it. It asks the other nodes for what only they know: their current
// load, their disk, their problems, and the participant counts of their rooms.
func (s *Service) Status(ctx context.Context, req *adminpb.StatusRequest) (*adminpb.StatusResponse, error) {
	out := s.localStatus()
	out.RoomsTotal = uint32(len(out.Rooms))
	if req.GetLocalOnly() {
		out.Rooms = slices.DeleteFunc(out.Rooms, func(r *adminpb.RoomStatus) bool { return r.Participants == 0 }) // the caller already knows the empty rooms from Raft
		out.Problems = s.ownProblems()
		return out, nil
	}
	nodes := make(map[string]*adminpb.NodeStatus)
	for _, m := range out.Nodes {
		if !m.Stale && m.Name != out.Self && m.State != view.Left.String() && s.mesh.Verified(m.Name) {
			nodes[m.Name] = m
		}
	}
	own := map[string][]*adminpb.Problem{s.self: s.ownProblems()}
	askAll(ctx, s, slices.Collect(maps.Keys(nodes)), func(ctx context.Context, c meshrpc.AdminClient, _ string) (*adminpb.StatusResponse, error) {
		return c.Status(ctx, &adminpb.StatusRequest{LocalOnly: true})
	}, func(node string, reported *adminpb.StatusResponse, err error) {
		nodes[node].Silent = err != nil
		if err == nil {
			own[node] = reported.Problems
		}
		addStatus(out, nodes[node], reported)
	})
	out.Rooms = chooseRooms(out.Rooms, req.GetFindRoom(), int(req.GetMostRooms()))
	out.Closed = allDrained(out.Nodes)
	out.RestartRisk, out.Problems = restartRisk(out, ""), append(problems(out), quotaProblems(s.cfg.Store.Usage())...)
	out.Problems = urgentFirst(append(out.Problems, mergeProblems(own)...))
	for _, m := range out.Nodes {
		m.RestartRisk = restartRisk(out, m.Name)
	}
	return out, nil
}

// chooseRooms returns the rooms whose names contain text. If limit is not 0, it returns at most that many, largest
// first.
func chooseRooms(all []*adminpb.RoomStatus, text string, limit int) []*adminpb.RoomStatus {
	text = strings.ToLower(text)
	found := slices.DeleteFunc(all, func(r *adminpb.RoomStatus) bool { return !strings.Contains(strings.ToLower(r.Name), text) })
	if limit == 0 {
		return found
	}
	slices.SortStableFunc(found, func(a, b *adminpb.RoomStatus) int { return cmp.Compare(b.Participants, a.Participants) })
	return found[:min(limit, len(found))]
}

// addStatus merges another node's report into out and into that node's entry m.
func addStatus(out *adminpb.StatusResponse, m *adminpb.NodeStatus, reported *adminpb.StatusResponse) {
	out.OtherLinks = append(out.OtherLinks, reported.GetLinks()...)
	for _, own := range reported.GetNodes() {
		if own.Name == m.Name {
			m.Rooms, m.Participants, m.Tracks = own.Rooms, own.Participants, own.Tracks
			m.CertExpiresMs, m.CertError = own.CertExpiresMs, own.CertError
			m.DiskFree, m.DiskError = own.DiskFree, own.DiskError
			m.Settings, m.KeyConflicts = own.Settings, own.KeyConflicts
			m.ExampleKeys, m.ShortKeys = own.ExampleKeys, own.ShortKeys
		}
	}
	for _, r := range reported.GetRooms() {
		i := slices.IndexFunc(out.Rooms, func(known *adminpb.RoomStatus) bool { return known.Name == r.Name && known.Epoch == r.Epoch })
		if i >= 0 {
			out.Rooms[i].Participants = max(out.Rooms[i].Participants, r.Participants)
		}
	}
}

func (s *Service) localStatus() *adminpb.StatusResponse {
	v, st := s.mesh.Members(), s.mesh.Raft().State()
	leader := s.mesh.Raft().Leader()
	out := &adminpb.StatusResponse{Self: s.self, Leader: leader, Quorum: s.mesh.Raft().Quorum(), AtMs: time.Now().UnixMilli()}
	roles := make(map[string]string)
	for _, server := range s.mesh.Raft().Servers() {
		roles[server.Name] = "nonvoter"
		if server.Voter {
			roles[server.Name] = "voter"
		}
	}
	rtts := make(map[string]float64)
	totals := s.cfg.Telemetry.Totals()
	for _, peer := range s.mesh.OtherNodes() {
		l := &adminpb.LinkStatus{Node: s.self, Peer: peer}
		if session := s.mesh.Session(peer); session != nil {
			fillLink(l, session.Stats(), totals)
		}
		rtts[peer] = l.RttMs
		out.Links = append(out.Links, l)
	}
	for _, m := range v.Nodes {
		role := roles[m.Name]
		switch {
		case m.Name == leader:
			role = "leader"
		case role == "":
			role = "none"
		}
		status := nodeStatus(m, role, rtts[m.Name], time.Now())
		if m.Name == s.self {
			status.CertExpiresMs = s.cfg.Identity.Expires().UnixMilli()
			if err := s.cfg.Identity.Unused(); err != nil {
				status.CertError = strings.TrimPrefix(err.Error(), "identity: ")
			}
			status.DiskFree, status.DiskError = s.cfg.Telemetry.Disk()
			status.Settings, status.KeyConflicts = s.cfg.Keyring.Fingerprints()
			status.ExampleKeys, status.ShortKeys = s.weakKeys()
		}
		out.Nodes = append(out.Nodes, status)
	}
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		if _, seen := v.Node(name); !seen {
			out.Nodes = append(out.Nodes, &adminpb.NodeStatus{Name: name, Raft: roles[name], State: "unknown", Stale: true})
		}
	}
	for r := range st.Rooms() {
		out.Rooms = append(out.Rooms, s.roomStatus(r))
	}
	for _, local := range s.cfg.Rooms.All() {
		if record := local.Record(); record != nil && st.Room(record.Name) == nil {
			r := s.roomStatus(record)
			r.Unrecorded = true
			out.Rooms = append(out.Rooms, r)
		}
	}
	out.Waiting, out.WaitingHint = s.mesh.Placement().Waiting()
	out.LinksRefused, out.LinksUnsent = s.mesh.Links().Refused(), s.mesh.Links().Unsent()
	return out
}

func nodeStatus(m view.Node, role string, rtt float64, now time.Time) *adminpb.NodeStatus {
	if m.State == view.Left {
		m.Load = view.Load{} // the last advertised load is stale
	}
	return &adminpb.NodeStatus{
		Name: m.Name, Region: m.Region, Version: m.Version, State: m.State.String(), Raft: role, Signal: m.Signal,
		Rooms: uint32(m.Load.Rooms), Participants: uint32(m.Load.Participants), Tracks: uint32(m.Load.Tracks),
		BitsIn: m.Load.BitsIn, BitsOut: m.Load.BitsOut, Cpu: m.Load.CPU,
		UptimeMs: now.Sub(m.Started).Milliseconds(), RttMs: rtt,
	}
}

// fillLink fills in the status of a link that is up. The lost packet count comes from totals, because per-stream
// counters are discarded when a stream ends.
func fillLink(l *adminpb.LinkStatus, st link.Stats, totals map[metrics.Key]metrics.Counts) {
	const bits = 8
	l.Up = true
	l.RttMs, l.QueueMs = ms(st.RTT), ms(st.Queue)
	l.Loss, l.Lanes, l.EstimateBps = st.Loss, uint32(st.Lanes), st.Cap*bits
	l.PacketsOut, l.BytesOut = st.Sent.Packets, st.Sent.Bytes
	l.PacketsIn, l.BytesIn = st.Received.Packets, st.Received.Bytes
	l.DemandBps = st.Demand * bits
	l.RepairsAsked, l.RepairsAnswered, l.RepairsLate = st.Asked, st.Answered, st.RepairsLate
	l.Drops, l.Refused, l.Excess = st.Drops, st.Refusals, st.Excess
	l.Lost = totals[metrics.Key{Where: metrics.LinkIn, Peer: l.Peer}].Lost
	for _, t := range st.Streams {
		if t.Outgoing {
			l.StreamsOut++
		} else {
			l.StreamsIn++
		}
	}
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func (s *Service) roomStatus(r *meshpb.Room) *adminpb.RoomStatus {
	loudest := uint32(media.Loudest(r.Settings))
	out := &adminpb.RoomStatus{Name: r.Name, Sid: r.Sid, Epoch: r.Epoch, CreatedMs: r.CreatedMs, Loudest: &loudest}
	for _, region := range slices.Sorted(maps.Keys(r.Serving)) {
		out.Serving = append(out.Serving, &adminpb.Serving{Region: region, Nodes: r.Serving[region].Nodes})
	}
	if local := s.cfg.Rooms.Find(r.Name); local != nil {
		out.Participants = local.Info().NumParticipants
	}
	return out
}
