package auth

import (
	"encoding/json"
	"fmt"
	"regexp"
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

var (
	// regionName matches the names that a node's region can have.
	regionName = regexp.MustCompile(`^[a-z0-9-]{1,63}$`)
	// likeRegionsTag matches regionsTag and its likely misspellings.
	likeRegionsTag = regexp.MustCompile(`(?i)^\s*maille[._-]?regions?\s*$`)
)

// CheckRegions returns an error if c has a malformed region limit. An empty tag is valid and means no limit.
func CheckRegions(c *livekit.RoomConfiguration) error {
	for tag := range c.GetTags() {
		if tag != regionsTag && likeRegionsTag.MatchString(tag) {
			return fmt.Errorf("the tag %.32q must be spelled %q", tag, regionsTag)
		}
	}
	value, names := c.GetTags()[regionsTag], Regions(c)
	if value != "" && len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return !regionName.MatchString(name) }) {
		return fmt.Errorf("the tag %s must be a comma-separated list of region names (a-z, 0-9 and -), got %.100q", regionsTag, value)
	}
	return nil
}

// SetRegions restricts the room that c describes to the given regions.
func SetRegions(c *livekit.RoomConfiguration, regions []string) {
	if c.Tags == nil {
		c.Tags = make(map[string]string)
	}
	c.Tags[regionsTag] = strings.Join(regions, ",")
}

// LimitRegions replaces the room configuration with one that only restricts the room to the given comma-separated
// regions.
func (c *Claims) LimitRegions(regions string) {
	// Marshalling a map of strings cannot fail.
	c.RoomConfig, _ = json.Marshal(map[string]map[string]string{"tags": {regionsTag: regions}})
}
