package rooms

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// TokenConfiguration returns the room configuration in a verified token, with Name set to the token's preset. A
// refreshed token also contains the region limit of the meeting for which it was issued.
func TokenConfiguration(c *auth.Claims) *livekit.RoomConfiguration {
	out, _ := c.RoomConfiguration() // Verify has rejected an invalid one
	if out == nil {
		out = new(livekit.RoomConfiguration)
	}
	out.Name = c.RoomPreset
	if c.Session != nil {
		restrict(out, c.Session.Regions)
	}
	return out
}

// restrict narrows the region limit of c to the given regions. If the two have none in common, the given regions win.
func restrict(c *livekit.RoomConfiguration, regions []string) {
	if len(regions) == 0 {
		return
	}
	if common, ok := state.Common(auth.Regions(c), regions); ok {
		regions = common
	}
	auth.SetRegions(c, regions)
}

// maxSettingsSize limits the configuration of a new room, in bytes. The room's record, a token and the client's join
// request must all fit in one inter-node message.
const maxSettingsSize = 3 << 19

// maxAgents limits the agents in a room's settings, each of which starts a job. It matches LiveKit's default.
const maxAgents = 100

// CheckSettings returns a *signal.Error if a room cannot be created with c. For an existing room, only the region
// limit of c applies.
func (s *Service) CheckSettings(room string, c *livekit.RoomConfiguration) error {
	preset := c.GetName()
	if scopes := s.cfg.Config.Current().Scopes; !scopes.AllowsPreset(scopes.OfRoom(room), preset) {
		return &signal.Error{Status: http.StatusForbidden, Text: fmt.Sprintf("room preset %.64q belongs to another scope than room %q", preset, room)}
	}
	if err := auth.CheckRegions(c); err != nil {
		return invalidSettings("%v", err)
	}
	own, inherited := auth.Regions(c), auth.Regions(s.cfg.Config.Current().Room.Presets[preset])
	if _, ok := state.Common(own, inherited); !ok {
		return invalidSettings("room %q is restricted to %s, and its preset %q to %s", room, strings.Join(own, ", "), preset, strings.Join(inherited, ", "))
	}
	if s.exists(room) {
		return nil
	}
	if _, ok := s.cfg.Config.Current().Room.Presets[preset]; !ok && preset != "" {
		return invalidSettings("unknown room preset %q: it is not in room.room_configurations on node %s", preset, s.cfg.Config.Name)
	}
	if size := proto.Size(c); size > maxSettingsSize {
		return invalidSettings("room settings are limited to %d bytes, got %d", maxSettingsSize, size)
	}
	err := s.limits().CheckRoom(room)
	if len(c.GetAgents()) > maxAgents {
		return invalidSettings("room settings can list at most %d agents, got %d", maxAgents, len(c.GetAgents()))
	}
	for _, agent := range c.GetAgents() {
		if max(len(agent.GetAgentName()), len(agent.GetDeployment())) > signal.MaxName {
			return invalidSettings("an agent's agent_name and deployment must be at most %d bytes each", signal.MaxName)
		}
		err = cmp.Or(err, s.limits().CheckMetadata(agent.GetMetadata()), s.limits().CheckAttributes(agent.GetAttributes()))
	}
	if err != nil {
		return invalidSettings("%v", err)
	}
	return s.checkMetadata(c.GetMetadata())
}

func (s *Service) checkMetadata(metadata string) error {
	if len(metadata) > signal.MaxMetadata {
		return invalidSettings("room metadata is limited to %d bytes, got %d", signal.MaxMetadata, len(metadata))
	}
	if err := s.limits().CheckMetadata(metadata); err != nil {
		return invalidSettings("%v", err)
	}
	return nil
}

func invalidSettings(format string, a ...any) error {
	return &signal.Error{Status: http.StatusBadRequest, Text: fmt.Sprintf(format, a...)}
}

func setMetadata(s *meshpb.RoomSettings, metadata string) {
	s.Metadata, s.LongMetadata = metadata, ""
	if len(metadata) > state.MaxMetadata {
		s.Metadata, s.LongMetadata = "", metadata
	}
}

// withPreset fills the unset fields of c from a preset, as LiveKit's server does. Tags are merged, but c
// can only narrow the preset's region limit.
func withPreset(preset, c *livekit.RoomConfiguration) *livekit.RoomConfiguration {
	if preset == nil {
		return c
	}
	out := proto.CloneOf(preset)
	if len(c.Agents) > 0 {
		out.Agents = nil
	}
	if c.Egress != nil {
		out.Egress = nil
	}
	// Take the minimum and maximum playout delay from the same source. Otherwise the minimum could exceed the maximum.
	if c.MinPlayoutDelay > 0 || c.MaxPlayoutDelay > 0 {
		out.MinPlayoutDelay, out.MaxPlayoutDelay = 0, 0
	}
	proto.Merge(out, c)
	restrict(out, auth.Regions(preset))
	return out
}

// Settings returns the settings of a new room. In order of precedence, they come from c (the first participant's token
// or CreateRoom), from the preset that c names, and from the node's defaults.
func Settings(defaults config.Room, c *livekit.RoomConfiguration) *meshpb.RoomSettings {
	c = withPreset(defaults.Presets[c.GetName()], c)
	s := &meshpb.RoomSettings{
		EmptyTimeoutS: defaults.EmptyTimeoutS, DepartureTimeoutS: defaults.DepartureTimeoutS,
		Loudest: new(defaults.Loudest), MaxParticipants: defaults.MaxParticipants,
		MinPlayoutDelayMs: defaults.MinPlayoutDelayMS, MaxPlayoutDelayMs: defaults.MaxPlayoutDelayMS,
		EnabledCodecs: rtc.EnabledCodecs(defaults.EnabledCodecs),
	}
	if c.GetEmptyTimeout() > 0 {
		s.EmptyTimeoutS = c.EmptyTimeout
	}
	if c.GetDepartureTimeout() > 0 {
		s.DepartureTimeoutS = c.DepartureTimeout
	}
	if c.GetMaxParticipants() > 0 {
		s.MaxParticipants = c.MaxParticipants
	}
	// Take both playout delays from the same source, so that the minimum cannot exceed the maximum.
	if c.GetMinPlayoutDelay() > 0 || c.GetMaxPlayoutDelay() > 0 {
		s.MinPlayoutDelayMs, s.MaxPlayoutDelayMs = c.MinPlayoutDelay, c.MaxPlayoutDelay
	}
	s.SyncStreams = c.GetSyncStreams()
	setMetadata(s, c.GetMetadata())
	s.Tags = c.GetTags()
	s.AllowedRegions = auth.Regions(c)
	s.Agents, _ = proto.Marshal(&livekit.RoomAgent{Dispatches: c.GetAgents()}) // cannot fail, because c was successfully parsed
	if e := c.GetEgress(); e != nil {
		s.Egress, _ = proto.Marshal(e)
	}
	return s
}
