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
	if req.GetLocalOnly() {
		out.Rooms, out.Problems = s.occupiedRooms(), s.ownProblems()
		return ownReport(out, req), nil
	}
	out.Rooms = s.allRooms()
	c := newCollector(out, req, s.ownProblems())
	var peers []string
	for _, m := range out.Nodes {
		switch {
		case m.Stale && out.Summary: // a summary counts a missing node in its region, which gossip no longer knows
			m.Region = s.mesh.State().Node(m.Name).GetRegion()
		case !m.Stale && m.Name != out.Self && m.State != view.Left.String() && s.mesh.Verified(m.Name):
			peers = append(peers, m.Name)
		}
	}
	askAll(ctx, s, peers, func(ctx context.Context, client meshrpc.AdminClient, _ string) (*adminpb.StatusResponse, error) {
		return client.Status(ctx, c.peerRequest())
	}, c.add)
	if !out.Quorum && c.leader != "" && s.findsLeader(ctx) {
		c.leader = "" // an election has ended since localStatus, so this node is not to blame
	}
	if s.cfg.Cutover != nil {
		out.Cutover = s.cfg.Cutover.Summary(ctx)
	}
	return c.finish(quotaProblems(s.cfg.Store.Usage())), nil
}

// announceTime is how long a new leader may take to reach all nodes, with a connection setup across the world.
const announceTime = time.Second

// findsLeader reports whether this node has a leader after announceTime.
func (s *Service) findsLeader(ctx context.Context) bool {
	select {
	case <-ctx.Done():
	case <-time.After(announceTime):
	}
	return s.mesh.Raft().Quorum()
}

// localStatus returns the nodes and this node's links.
func (s *Service) localStatus() *adminpb.StatusResponse {
	v := s.mesh.Members()
	leader := s.mesh.Raft().Leader()
	out := &adminpb.StatusResponse{Self: s.self, Leader: leader, Quorum: s.mesh.Raft().Quorum(), AtMs: time.Now().UnixMilli()}
	roles := make(map[string]string)
	for _, server := range s.mesh.Raft().Servers() {
		switch {
		case lostStore(server, v):
		case server.Voter:
			roles[server.Name] = "voter"
		default:
			roles[server.Name] = "nonvoter"
		}
	}
	rtts := make(map[string]float64)
	totals := s.cfg.Telemetry.Totals()
	for _, peer := range s.mesh.OtherNodes() {
		l := &adminpb.LinkStatus{Node: s.self, Peer: peer}
		if session := s.mesh.Session(peer); session != nil {
			fillLink(l, session.Stats(), totals)
			route := s.mesh.Links().Route(peer)
			l.Detour, l.Via = string(route.Cause), route.Via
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
			status.CutOff, status.RaftError = s.cfg.CutOff(), raftError(s.mesh.Raft().Failed(), s.mesh.Raft().Disk())
			status.Settings, status.KeyConflicts = s.cfg.Keyring.Fingerprints()
			status.ExampleKeys, status.ShortKeys = s.weakKeys()
			status.Copying = uint32(s.cfg.Blobs.Copying())
			shed := s.cfg.Overload.Shedding()
			status.Shedding, status.SheddingCause = shed.Level.String(), shed.Cause.String()
		}
		out.Nodes = append(out.Nodes, status)
	}
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		if _, seen := v.Node(name); !seen {
			out.Nodes = append(out.Nodes, &adminpb.NodeStatus{Name: name, Raft: roles[name], State: "unknown", Stale: true})
		}
	}
	out.Waiting, out.WaitingHint = s.mesh.Placement().Waiting()
	out.LinksRefused, out.LinksUnsent = s.mesh.Links().Refused(), s.mesh.Links().Unsent()
	return out
}

// allRooms returns the rooms in the Raft state, followed by the unrecorded rooms of this node.
func (s *Service) allRooms() (out []*adminpb.RoomStatus) {
	st := s.mesh.Raft().State()
	for r := range st.Rooms() {
		out = append(out, s.roomStatus(r))
	}
	for _, local := range s.cfg.Rooms.All() {
		if record := local.Record(); record != nil && st.Room(record.Name) == nil {
			r := s.roomStatus(record)
			r.Unrecorded = true
			out = append(out, r)
		}
	}
	return out
}

// occupiedRooms returns the participant counts of the rooms on this node. The caller knows everything else from Raft.
func (s *Service) occupiedRooms() (out []*adminpb.RoomStatus) {
	st := s.mesh.Raft().State()
	for _, local := range s.cfg.Rooms.All() {
		record, participants := local.Record(), local.Info().GetNumParticipants()
		if record != nil && participants > 0 {
			record = cmp.Or(st.Room(record.Name), record)
			out = append(out, &adminpb.RoomStatus{Name: record.Name, Epoch: record.Epoch, Participants: participants})
		}
	}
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
	l.ReorderingMs, l.Duplicates = ms(st.Reordering), st.Duplicates
	l.DemandBps = st.Demand * bits
	l.RepairsAsked, l.RepairsAnswered, l.RepairsLate = st.Asked, st.Answered, st.RepairsLate
	l.FecRatio, l.FecBytesOut, l.FecRecovered = st.ParityRatio, st.ParityBytes, st.Recovered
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
	out := &adminpb.RoomStatus{Name: r.Name, Sid: r.Sid, Epoch: r.Epoch, CreatedMs: r.CreatedMs, Loudest: &loudest, Title: s.cfg.HelpDesk.Title(r.Name)}
	for _, region := range slices.Sorted(maps.Keys(r.Serving)) {
		out.Serving = append(out.Serving, &adminpb.Serving{Region: region, Nodes: r.Serving[region].Nodes})
	}
	if local := s.cfg.Rooms.Find(r.Name); local != nil {
		out.Participants = local.Info().GetNumParticipants()
	}
	return out
}
