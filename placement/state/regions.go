package state

import (
	"slices"

	meshpb "maille/proto/mesh"
)

// Allowed reports whether a room with settings s may be served in region. An empty allow-list allows all regions.
func Allowed(s *meshpb.RoomSettings, region string) bool {
	allowed := s.GetAllowedRegions()
	return len(allowed) == 0 || slices.Contains(allowed, region)
}

// Within reports whether settings s restrict a room to a subset of the allowed regions.
func Within(s *meshpb.RoomSettings, allowed []string) bool {
	own := s.GetAllowedRegions()
	return len(allowed) == 0 || len(own) > 0 && !slices.ContainsFunc(own, func(r string) bool { return !slices.Contains(allowed, r) })
}

// Common returns the intersection of the allow-lists a and b. It returns false if they have no region in common,
// because an empty list would allow all regions.
func Common(a, b []string) ([]string, bool) {
	switch {
	case len(a) == 0:
		return b, true
	case len(b) == 0:
		return a, true
	}
	both := slices.DeleteFunc(slices.Clone(a), func(r string) bool { return !slices.Contains(b, r) })
	return both, len(both) > 0
}
