package join

import (
	"net/netip"
	"slices"

	"maille/mesh/view"
	"maille/node/signal"
	"maille/placement"
	"maille/placement/state"
)

// chooseRegion returns a client's region. It uses the first of these that applies: the requested region, if a node serves
// it; the region configured for the client's address; the region of the draining or overloaded node that the client is
// leaving; the region learned for the client's network, which defaults to this node's.
func (s *Service) chooseRegion(j *signal.Join, req placement.Request) (string, signal.Placement) {
	all := s.mesh.Members()
	if slices.Contains(all.Regions(), j.Region) {
		return j.Region, signal.PlacedByHint
	}
	if region := s.cfg.Config.Current().RegionOf(j.RemoteAddr); region != "" {
		return region, signal.PlacedByCIDR
	}
	for _, name := range req.Avoid {
		if from, ok := all.Node(name); ok && (from.State == view.Draining || from.Load.Shedding != view.NoShortage) {
			return from.Region, signal.PlacedAsBefore
		}
	}
	return s.cfg.Regions.Choose(j, req, isNew(j) && len(s.cfg.Fallbacks.Failed(j)) == 0)
}

// outcome returns why a client is served in the assigned region, given why another or the same one was preferred.
func outcome(a placement.Assignment, preferred string, why signal.Placement) signal.Placement {
	switch {
	case a.Region == preferred:
		return why
	case !state.Allowed(a.Record.GetSettings(), preferred):
		return signal.PlacedByResidency
	}
	return signal.PlacedByCapacity
}

// addrVerified computes signal.Join.AddrVerified on the entry node.
func (s *Service) addrVerified(j *signal.Join) bool {
	trusted := s.cfg.Config.TrustsProxy
	addr, err := netip.ParseAddr(j.RemoteAddr)
	return err == nil && !trusted(addr) && j.Route.Client(trusted) == j.RemoteAddr
}
