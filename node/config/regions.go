package config

import (
	"maps"
	"slices"
	"strings"
)

// RoomRegions maps room name patterns to regions. In a pattern, * matches any text.
type RoomRegions map[string][]string

// AllowedRegions returns the sorted regions in which a room may be served: the intersection of the regions of all
// patterns that match its name. If no pattern matches, it returns nil, which allows all regions. If the intersection is
// empty, it returns a single nonexistent region.
func (c Config) AllowedRegions(room string) []string {
	var allowed []string
	matched := false
	for _, pattern := range slices.Sorted(maps.Keys(c.RoomRegions)) {
		if !matches(pattern, room) {
			continue
		}
		regions := c.RoomRegions[pattern]
		if !matched {
			allowed, matched = slices.Sorted(slices.Values(regions)), true
			continue
		}
		allowed = slices.DeleteFunc(allowed, func(r string) bool { return !slices.Contains(regions, r) })
	}
	if matched && len(allowed) == 0 {
		return []string{noRegion}
	}
	return allowed
}

// noRegion is a placeholder that is not a valid region name.
const noRegion = "(none)"

// matches reports whether name matches pattern, in which * matches any text.
func matches(pattern, name string) bool {
	parts := strings.Split(pattern, "*")
	rest, ok := strings.CutPrefix(name, parts[0])
	if !ok || len(parts) == 1 {
		return ok && rest == ""
	}
	last := parts[len(parts)-1]
	for _, part := range parts[1 : len(parts)-1] {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(rest, last)
}
