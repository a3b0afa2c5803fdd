package registry

import (
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/signal"
	"maille/placement/state"
	"maille/proto/livekit"
)

func (r *Registry) presets() config.RoomPresets { return r.config.Current().Room.Presets }

// RoomConfig returns the configuration with which a rule creates its room, or nil. Its Name is the preset. A room_preset
// replaces room_config, except for the region limit, to which both contribute.
func (r *Registry) RoomConfig(rule *livekit.SIPDispatchRuleInfo) *livekit.RoomConfiguration {
	c := proto.CloneOf(rule.GetRoomConfig())
	if preset := rule.GetRoomPreset(); preset != "" {
		c = &livekit.RoomConfiguration{Name: preset}
	} else if c != nil && r.presets()[c.Name] == nil {
		c.Name = ""
	}
	if own := auth.Regions(rule.GetRoomConfig()); len(own) > 0 {
		// checkRoomConfig refuses limits without a common region. If the preset has changed since, the rule's limit holds.
		if common, ok := state.Common(own, auth.Regions(r.presets()[c.Name])); ok {
			own = common
		}
		auth.SetRegions(c, own)
	}
	return c
}

// Regions returns the regions to which a rule restricts a room that it creates. It is empty if there is no limit, or if
// rule is nil.
func (r *Registry) Regions(rule *livekit.SIPDispatchRuleInfo) []string {
	c := r.RoomConfig(rule)
	if regions := auth.Regions(c); len(regions) > 0 {
		return regions
	}
	return auth.Regions(r.presets()[c.GetName()])
}

// checkRoomConfig refuses a rule whose room could not be created, or would not get the region limit that was intended.
func (r *Registry) checkRoomConfig(rule *livekit.SIPDispatchRuleInfo) error {
	name := r.RoomConfig(rule).GetName()
	preset, known := r.presets()[name]
	if name != "" && !known {
		return invalid("unknown room preset %.64q: it is not in room.room_configurations", name)
	}
	if len(rule.RoomConfig.GetMetadata()) > signal.MaxMetadata {
		return invalid("room_config.metadata is longer than %d bytes", signal.MaxMetadata)
	}
	if err := auth.CheckRegions(rule.RoomConfig); err != nil {
		return invalid("room_config: %v", err)
	}
	regions := auth.Regions(rule.RoomConfig)
	if len(regions) > state.MaxRegions {
		return invalid("room_config lists more than %d regions", state.MaxRegions)
	}
	if _, ok := state.Common(regions, auth.Regions(preset)); !ok {
		return invalid("room_config and the preset %q have no region in common", name)
	}
	return nil
}
