package join

import (
	"context"
	"errors"
	"slices"

	"maille/mesh/view"
	"maille/node/signal"
	"maille/placement"
	"maille/placement/policy"
)

// placeReachable is like place, but also avoids the nodes that the client's media is unlikely to reach, and those
// that have no route to the room's other nodes, as long as that leaves a node.
func (s *Service) placeReachable(ctx context.Context, j resolved, avoid []string) (placement.Assignment, error) {
	if apart := s.cfg.Links.Apart(s.mesh.State().Room(j.Room)); len(apart) > 0 {
		if together := slices.Concat(avoid, apart); s.mesh.Placement().Check(s.request(j, together)) == nil {
			if a, err := s.place(ctx, j, together); err == nil {
				return a, nil
			}
		}
	}
	failed := s.cfg.Fallbacks.Failed(j.Join)
	detour := policy.Detour(s.mesh.Members(), failed, !isNew(j.Join), func(more []string) bool {
		return s.mesh.Placement().Check(s.request(j, slices.Concat(avoid, more))) == nil
	})
	if len(detour) == 0 {
		return s.place(ctx, j, avoid)
	}
	a, err := s.place(ctx, j, slices.Concat(avoid, detour))
	switch {
	case errors.Is(err, placement.ErrNoNode), errors.Is(err, placement.ErrRegionNotAllowed): // the leader's view differs
		return s.place(ctx, j, avoid)
	case errors.Is(err, placement.ErrNoQuorum) && slices.Contains(detour, s.self): // only the entry node can open a provisional room
		return s.place(ctx, j, avoid)
	case len(failed) > 0:
		j.Placement = signal.PlacedByFallback
	}
	return a, err
}

// doubtful reports whether a client's media is unlikely to reach a node.
func (s *Service) doubtful(j *signal.Join, node string) bool {
	n, _ := s.mesh.Members().Node(node)
	return n.Load.Reach != view.Reachable || slices.Contains(s.cfg.Fallbacks.Failed(j), node)
}
