package config

// Limit lowers built-in limits. The keys are those of LiveKit's server. 0 means the built-in limit.
type Limit struct {
	NumTracks                    uint32 `yaml:"num_tracks"`
	BytesPerSec                  uint32 `yaml:"bytes_per_sec"`
	SubscriptionLimitVideo       uint32 `yaml:"subscription_limit_video"`
	SubscriptionLimitAudio       uint32 `yaml:"subscription_limit_audio"`
	MaxMetadataSize              uint32 `yaml:"max_metadata_size"`
	MaxAttributesSize            uint32 `yaml:"max_attributes_size"`
	MaxRoomNameLength            uint32 `yaml:"max_room_name_length"`
	MaxParticipantIdentityLength uint32 `yaml:"max_participant_identity_length"`
	MaxParticipantNameLength     uint32 `yaml:"max_participant_name_length"`
}

var limitFields = []Field{
	{
		Key: "limit.num_tracks", Example: "8000", ptr: func(c *Config) any { return &c.Limit.NumTracks },
		Doc: "Published and subscribed tracks on a node above which it refuses new participants.",
	},
	{
		Key: "limit.bytes_per_sec", Example: "1000000000", ptr: func(c *Config) any { return &c.Limit.BytesPerSec },
		Doc: "Media traffic of a node, in and out, above which it refuses new participants.",
	},
	{
		Key: "limit.subscription_limit_video", Example: "25", ptr: func(c *Config) any { return &c.Limit.SubscriptionLimitVideo },
		Doc: "Video tracks that one participant receives at a time.",
	},
	{
		Key: "limit.subscription_limit_audio", Example: "25", ptr: func(c *Config) any { return &c.Limit.SubscriptionLimitAudio },
		Doc: "Audio tracks that one participant receives at a time.",
	},
	{
		Key: "limit.max_metadata_size", Example: "65536", ptr: func(c *Config) any { return &c.Limit.MaxMetadataSize },
		Doc: "Bytes of metadata of a room or a participant.",
	},
	{
		Key: "limit.max_attributes_size", Example: "65536", ptr: func(c *Config) any { return &c.Limit.MaxAttributesSize },
		Doc: "Bytes of all attributes of a participant.",
	},
	{
		Key: "limit.max_room_name_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxRoomNameLength },
		Doc: "Bytes in a room name.",
	},
	{
		Key: "limit.max_participant_identity_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxParticipantIdentityLength },
		Doc: "Bytes in a participant's identity.",
	},
	{
		Key: "limit.max_participant_name_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxParticipantNameLength },
		Doc: "Bytes in a participant's name.",
	},
}
