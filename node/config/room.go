package config

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"maille/relay/codec"
)

// Room holds the settings of rooms. A token, CreateRoom or a preset can override the timeouts, MaxParticipants and the
// playout delays.
type Room struct {
	EmptyTimeoutS     uint32      `yaml:"empty_timeout_s"`
	DepartureTimeoutS uint32      `yaml:"departure_timeout_s"`
	MaxParticipants   uint32      `yaml:"max_participants"`
	Loudest           uint32      `yaml:"loudest"`
	MinPlayoutDelayMS uint32      `yaml:"min_playout_delay_ms"`
	MaxPlayoutDelayMS uint32      `yaml:"max_playout_delay_ms"`
	RevocationS       uint32      `yaml:"revocation_s"`
	RemoteUnmute      bool        `yaml:"remote_unmute"`
	NodeAttribute     bool        `yaml:"node_attribute"`
	AutoCreate        OnByDefault `yaml:"auto_create"`
	EnabledCodecs     []string    `yaml:"enabled_codecs"`
	Presets           RoomPresets `yaml:"room_configurations"`
}

// OnByDefault is a boolean setting whose zero value is true, so that a struct literal that omits it keeps the default.
type OnByDefault struct{ Off bool }

// MarshalJSON encodes the setting as it is written in the file.
func (o OnByDefault) MarshalJSON() ([]byte, error) { return strconv.AppendBool(nil, !o.Off), nil }

var roomFields = []Field{
	{
		Key: "room.auto_create", Example: "false", ptr: func(c *Config) any { return &c.Room.AutoCreate },
		Doc: "Whether joining creates a room that does not exist. With false, only CreateRoom and tokens\nwith the roomCreate grant do, and other joins get a 404. A scope can override it. Must be\nidentical on all nodes.",
	},
	{
		Key: "room.enabled_codecs", Example: "audio/opus, audio/red, video/vp8", ptr: func(c *Config) any { return &c.Room.EnabledCodecs },
		Doc: "MIME types that participants may publish in new rooms. Empty means all supported\ncodecs. Unsupported types, and format parameters after a \";\", are ignored. Must be\nidentical on all nodes.",
	},
	{
		Key: "room.empty_timeout_s", Example: "300", ptr: func(c *Config) any { return &c.Room.EmptyTimeoutS },
		Doc: "Seconds after which a room is closed if no participant has joined it, but no sooner than\n30 s after its creation.",
	},
	{
		Key: "room.departure_timeout_s", Example: "20", ptr: func(c *Config) any { return &c.Room.DepartureTimeoutS },
		Doc: "Seconds after which a room is closed once its last participant has left. A recent join can\ndelay this by up to 30 s.",
	},
	{
		Key: "room.max_participants", Example: "0", ptr: func(c *Config) any { return &c.Room.MaxParticipants },
		Doc: "Maximum number of standard and SIP participants in a room, not counting hidden ones. 0\nmeans no limit.",
	},
	{
		Key: "room.loudest", Example: "3", ptr: func(c *Config) any { return &c.Room.Loudest },
		Doc: "Number of microphones that each subscriber hears at a time, at most 32. The loudest are\nselected continuously by audio level. Agents and recorder clients receive all of them. 0\nforwards every microphone to every subscriber.",
	},
	{
		Key: "room.min_playout_delay_ms", Example: "0", ptr: func(c *Config) any { return &c.Room.MinPlayoutDelayMS },
		Doc: "Minimum playout delay for video on clients, in milliseconds, at most 40950. A longer delay\nmakes playback smoother. If both limits are 0, it adapts to packet loss in libwebrtc\nclients.",
	},
	{
		Key: "room.max_playout_delay_ms", Example: "0", ptr: func(c *Config) any { return &c.Room.MaxPlayoutDelayMS },
		Doc: "Maximum playout delay for video on clients, in milliseconds, at most 40950. 0 means no\nlimit.",
	},
	{
		Key: "room.remote_unmute", Example: "false", ptr: func(c *Config) any { return &c.Room.RemoteUnmute },
		Doc: "Whether the server API may unmute a track, whoever muted it.",
	},
	{
		Key: "room.revocation_s", Example: "670", ptr: func(c *Config) any { return &c.Room.RevocationS },
		Doc: "Unless it is 0, RemoveParticipant also revokes the tokens of an identity that the room does\nnot know, if they are over a minute old, and tokens without an issue time that expire within\nthis many seconds. Must be identical on all nodes.",
	},
	{
		Key: "room.node_attribute", Example: "false", ptr: func(c *Config) any { return &c.Room.NodeAttribute },
		Doc: "Whether to set the participant attribute maille.node to the name of the participant's\nnode, for programs that read it. It is visible in apps that list\nall attributes.",
	},
	{
		Key: "room.room_configurations", Secret: true, ptr: func(c *Config) any { return &c.Room.Presets },
		Example: "room_configurations:\n  webinar:\n    max_participants: 500\n    empty_timeout: 3600\n    metadata: '{\"kind\": \"webinar\"}'\n    agents: [{agent_name: subtitles}]\n    egress: {room: {file_outputs: [{filepath: \"{room_name}-{time}.mp4\"}]}}\n    tags: {maille.regions: \"paris,lyon\"} # the only regions that may serve the room",
		Doc:     "Named room presets, selected by room_preset in CreateRoom or by roomPreset in the first\nparticipant's token. A preset has the fields of a token's roomConfig, and values in the\nrequest take precedence, but can only narrow its regions. Must be identical on all nodes.",
	},
}

// mimeType matches an entry of room.enabled_codecs: a media type (RFC 6838 section 4.2) with optional parameters.
var mimeType = regexp.MustCompile(`(?i)^(audio|video)/[-+.\w]+\s*(;.*)?$`)

func (v *validation) codecs() {
	list := v.c.Room.EnabledCodecs
	for _, entry := range list {
		if !mimeType.MatchString(entry) {
			v.invalid("room.enabled_codecs", "contains %q, which is not an audio or video MIME type", entry)
			return
		}
	}
	// RED only wraps Opus, so it is of no use alone.
	supported := func(entry string) bool {
		mime, _, _ := strings.Cut(entry, ";")
		c := codec.Of(strings.TrimSpace(mime))
		return c != codec.Of("") && c != codec.RED
	}
	if len(list) > 0 && !slices.ContainsFunc(list, supported) {
		v.invalid("room.enabled_codecs", "contains no supported codec, so no participant could publish")
	}
}
