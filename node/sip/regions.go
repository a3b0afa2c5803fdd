package sip

import (
	"maille/mesh/view"
	"maille/node/sip/prompts"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// A call decodes and mixes the audio of its room, so it must run in one of the room's regions. Rooms.AddCaller enforces
// that. The functions in this file find a node on which the call can run instead.

// regionsOf returns the region limit of a room. If the room does not exist, it is the limit with which rule would
// create it. rule may be nil.
func (s *Service) regionsOf(room string, rule *livekit.SIPDispatchRuleInfo) *meshpb.RoomSettings {
	if record := s.deps.Raft.State().Room(room); record != nil {
		return record.Settings
	}
	return &meshpb.RoomSettings{AllowedRegions: s.registry.Regions(rule)}
}

// mayServe reports whether this node is in one of a room's regions.
func (s *Service) mayServe(room string, rule *livekit.SIPDispatchRuleInfo) bool {
	return state.Allowed(s.regionsOf(room, rule), s.deps.Config.Region)
}

// otherNodes returns the other nodes that accept new clients and are in one of a room's regions.
func (s *Service) otherNodes(room string, rule *livekit.SIPDispatchRuleInfo) (nodes []view.Node) {
	regions := s.regionsOf(room, rule)
	for _, m := range s.deps.Cluster.Members().Nodes {
		if m.Name != s.deps.Cluster.Self() && m.State == view.Serving && state.Allowed(regions, m.Region) {
			nodes = append(nodes, m)
		}
	}
	return nodes
}

// leaveRegion hands an answered call over to a node that may serve the room. The call ends if that fails.
func (c *call) leaveRegion(room string, rule *livekit.SIPDispatchRuleInfo) {
	c.log.Info("this node is outside the room's regions; the call is transferred or ended", "room", room)
	c.service.auditRefusal(c.caller, room, refusedRegion)
	c.joining = true // no further attempts to join
	c.prompter.say(prompts.Wait)
	c.start(func() {
		c.transferTo(rejoinRule(rule, room))
		c.cancel(errRegion)
	})
}
