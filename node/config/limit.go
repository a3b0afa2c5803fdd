package config

// Limit holds the configurable limits. The keys are those of LiveKit's server. 0 means the built-in limit. A value above
// what the node supports is valid: the node applies its maximum and reports that.
type Limit struct {
	NumTracks                    uint32 `yaml:"num_tracks"`
	BytesPerSec                  uint32 `yaml:"bytes_per_sec"`
	SubscriptionLimitVideo       uint32 `yaml:"subscription_limit_video"`
	SubscriptionLimitAudio       uint32 `yaml:"subscription_limit_audio"`
	MaxMetadataSize              uint32 `yaml:"max_metadata_size"`
	MaxAttributesSize            uint32 `yaml:"max_attributes_size"`
	MaxLKAttributesSize          uint32 `yaml:"max_lk_attributes_size"`
	MaxRoomNameLength            uint32 `yaml:"max_room_name_length"`
	MaxParticipantIdentityLength uint32 `yaml:"max_participant_identity_length"`
	MaxParticipantNameLength     uint32 `yaml:"max_participant_name_length"`

	MaxDataBlobKeyLength             uint32 `yaml:"max_data_blob_key_length"`
	MaxDataBlobsSize                 uint32 `yaml:"max_data_blobs_size"`
	MaxDataTrackCustomEncodingLength uint32 `yaml:"max_data_track_custom_encoding_length"`
	MaxDataTracksPerParticipant      uint32 `yaml:"max_data_tracks_per_participant"`
}

var limitFields = []Field{
	{
		Key: "limit.num_tracks", Example: "8000", ptr: func(c *Config) any { return &c.Limit.NumTracks },
		Doc: "Published and subscribed tracks on a node at which it refuses new participants. 0 means no\nlimit.",
	},
	{
		Key: "limit.bytes_per_sec", Example: "1000000000", ptr: func(c *Config) any { return &c.Limit.BytesPerSec },
		Doc: "Media traffic of a node in bytes per second, in and out combined, at which it refuses new\nparticipants. 0 means no limit.",
	},
	{
		Key: "limit.subscription_limit_video", Example: "25", ptr: func(c *Config) any { return &c.Limit.SubscriptionLimitVideo },
		Doc: "Video tracks that one participant receives at a time. Screen shares, then speakers, take\nprecedence. Firefox has a lower limit. 0 means 512, the maximum.",
	},
	{
		Key: "limit.subscription_limit_audio", Example: "25", ptr: func(c *Config) any { return &c.Limit.SubscriptionLimitAudio },
		Doc: "Audio tracks that one participant receives at a time. Firefox has a lower limit. 0 means\n512, the maximum.",
	},
	{
		Key: "limit.max_metadata_size", Example: "65536", ptr: func(c *Config) any { return &c.Limit.MaxMetadataSize },
		Doc: "Bytes of metadata of a room, a participant or an agent dispatch. 0 means 524288, the\nmaximum.",
	},
	{
		Key: "limit.max_attributes_size", Example: "65536", ptr: func(c *Config) any { return &c.Limit.MaxAttributesSize },
		Doc: "Bytes of all attributes of a participant or an agent dispatch. 0 means 65536, the maximum.",
	},
	{
		Key: "limit.max_lk_attributes_size", Example: "2048", ptr: func(c *Config) any { return &c.Limit.MaxLKAttributesSize },
		Doc: "Bytes of the attributes whose names start with \"lk.\", which agents set. Unless it is 0, they\ndo not count toward a lowered limit.max_attributes_size.",
	},
	{
		Key: "limit.max_room_name_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxRoomNameLength },
		Doc: "Bytes in a room name. 0 means 256, the maximum.",
	},
	{
		Key: "limit.max_participant_identity_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxParticipantIdentityLength },
		Doc: "Bytes in a participant's identity. 0 means 256, the maximum.",
	},
	{
		Key: "limit.max_participant_name_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxParticipantNameLength },
		Doc: "Bytes in a participant's name, at most 524288. 0 means 256, and leaves the name in a token unchecked.",
	},
	{
		Key: "limit.max_data_blob_key_length", Example: "256", ptr: func(c *Config) any { return &c.Limit.MaxDataBlobKeyLength },
		Doc: "Bytes in the key of a data blob. With 0, only the limit of 1024 bytes on the encoded key\napplies.",
	},
	{
		Key: "limit.max_data_blobs_size", Example: "64000", ptr: func(c *Config) any { return &c.Limit.MaxDataBlobsSize },
		Doc: "Bytes of all data blobs of a participant, at most 4096000. 0 means 262144.",
	},
	{
		Key: "limit.max_data_track_custom_encoding_length", Example: "32", ptr: func(c *Config) any { return &c.Limit.MaxDataTrackCustomEncodingLength },
		Doc: "Bytes in the name of a data track's custom frame or schema encoding. With 0, only the\nlimit of 1024 bytes on the whole publish request applies.",
	},
	{
		Key: "limit.max_data_tracks_per_participant", Example: "20", ptr: func(c *Config) any { return &c.Limit.MaxDataTracksPerParticipant },
		Doc: "Data tracks that one participant publishes at a time. 0 means 32, the maximum.",
	},
}
