package config

// Audio configures active speaker detection. The keys are those of LiveKit's server. 0 means the default.
type Audio struct {
	ActiveLevel     uint32 `yaml:"active_level"`
	MinPercentile   uint32 `yaml:"min_percentile"`
	UpdateInterval  uint32 `yaml:"update_interval"`
	SmoothIntervals uint32 `yaml:"smooth_intervals"`
}

var audioFields = []Field{
	{
		Key: "audio.active_level", Example: "35", ptr: func(c *Config) any { return &c.Audio.ActiveLevel },
		Doc: "Quietest audio level that counts as speech, from 1 (loudest) to 127 in -dBov.",
	},
	{
		Key: "audio.min_percentile", Example: "40", ptr: func(c *Config) any { return &c.Audio.MinPercentile },
		Doc: "Percentage of an interval for which the audio must reach that level.",
	},
	{
		Key: "audio.update_interval", Example: "400", ptr: func(c *Config) any { return &c.Audio.UpdateInterval },
		Doc: "Milliseconds between active speaker updates.",
	},
	{
		Key: "audio.smooth_intervals", Example: "2", ptr: func(c *Config) any { return &c.Audio.SmoothIntervals },
		Doc: "Number of intervals over which the reported level is averaged.",
	},
}
