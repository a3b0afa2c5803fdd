package egress

import (
	"slices"

	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// regionsOf returns the regions in which a recording's media may be processed, or nil if there is no limit. inferred is
// true if the room has closed and the record names no regions. An older release may have written that record, so the
// result then comes from room_regions.
func (s *Service) regionsOf(rec *meshpb.Recording, info *livekit.EgressInfo) (regions []string, inferred bool) {
	if room := s.room(info.RoomName); room != nil && room.Epoch == rec.RoomEpoch {
		return room.Settings.GetAllowedRegions(), false
	}
	if len(rec.Regions) > 0 {
		return rec.Regions, false
	}
	return s.deps.Config.AllowedRegions(info.RoomName), true
}

// mayProcess reports whether a node may read a recording's media.
func (s *Service) mayProcess(rec *meshpb.Recording, info *livekit.EgressInfo, node string) bool {
	regions, inferred := s.regionsOf(rec, info)
	if inferred && (node == rec.Node || slices.Contains(rec.OnlyOn, node)) {
		return true // the rule may be newer than the recording, whose media is already on that node
	}
	return len(regions) == 0 || slices.Contains(regions, s.regionOf(node))
}

// inRegion returns those of the nodes that may read a recording's media.
func (s *Service) inRegion(rec *meshpb.Recording, info *livekit.EgressInfo, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return !s.mayProcess(rec, info, n) })
}

// regionOf returns the region of a node, or "" if it is unknown.
func (s *Service) regionOf(node string) string {
	if node == s.cluster.Self() {
		return s.deps.Config.Region
	}
	if n, _ := s.cluster.Members().Node(node); n.Region != "" {
		return n.Region
	}
	return s.deps.Raft.State().Node(node).GetRegion()
}

// mayServe reports whether a room may be served on a node.
func (s *Service) mayServe(room *meshpb.Room, node string) bool {
	return state.Allowed(room.Settings, s.regionOf(node))
}

// copyRegions copies the regions of the job's room into its record, where they outlive the room. A token can narrow
// them while the room is open.
func (j *job) copyRegions() {
	if room := j.service.room(j.info.RoomName); room != nil && room.Epoch == j.record.RoomEpoch {
		j.record.Regions = room.Settings.GetAllowedRegions()
	}
}
