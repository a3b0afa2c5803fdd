package auth

import (
	"encoding/json"
	"slices"
	"strings"

	"maille/proto/livekit"
)

// regionsTag is the room tag that restricts a room to a comma-separated list of regions. RoomConfiguration has no field
// for this, but LiveKit's SDKs pass tags through in tokens and in CreateRoom.
const regionsTag = "maille.regions"

// Regions returns the sorted list of regions that a room is restricted to. It is empty if the room is unrestricted.
func Regions(c *livekit.RoomConfiguration) []string {
	names := strings.FieldsFunc(c.GetTags()[regionsTag], func(r rune) bool { return r == ',' || r == ' ' })
	slices.Sort(names)
	return slices.Compact(names)
}

// LimitRegions replaces the room configuration with one that only restricts the room to the given comma-separated
// regions.
func (c *Claims) LimitRegions(regions string) {
	// Marshalling a map of strings cannot fail.
	c.RoomConfig, _ = json.Marshal(map[string]map[string]string{"tags": {regionsTag: regions}})
}
