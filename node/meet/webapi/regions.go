package webapi

import (
	"slices"

	"maille/mesh/view"
	"maille/placement/state"
)

// Restricted reports whether the content of a room must stay out of the tables that reach all regions.
func (rt *Router) Restricted(room string) bool {
	outside := func(n view.Node) bool { return !rt.Allows(room, n.Region) }
	return slices.ContainsFunc(rt.node.Cluster.Members().Nodes, outside)
}

// Allows reports whether both the configuration and the room's own settings allow a region.
func (rt *Router) Allows(room, region string) bool {
	configured := rt.node.Config.Current().AllowedRegions(room)
	return (configured == nil || slices.Contains(configured, region)) &&
		state.Allowed(rt.node.Raft.State().Room(room).GetSettings(), region)
}

// RegionsOf returns the regions that Allows accepts, or nil if it accepts all.
func (rt *Router) RegionsOf(room string) []string {
	own := rt.node.Raft.State().Room(room).GetSettings().GetAllowedRegions()
	regions, ok := state.Common(rt.node.Config.Current().AllowedRegions(room), own)
	if !ok { // the configuration has changed since the room opened, and placement then accepts neither
		return own
	}
	return regions
}
