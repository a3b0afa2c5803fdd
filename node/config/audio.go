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
		Doc: "Quietest audio level that counts as speech, from 1 (loudest) to 127 in -dBov. It does not\naffect which microphones are forwarded; see room.loudest. 0 means 35.",
	},
	{
		Key: "audio.min_percentile", Example: "40", ptr: func(c *Config) any { return &c.Audio.MinPercentile },
		Doc: "Percentage of an interval for which the audio must reach that level. 0 means 40.",
	},
	{
		Key: "audio.update_interval", Example: "400", ptr: func(c *Config) any { return &c.Audio.UpdateInterval },
		Doc: "Milliseconds between active speaker updates, from 50 to 10000. 0 means 400.",
	},
	{
		Key: "audio.smooth_intervals", Example: "2", ptr: func(c *Config) any { return &c.Audio.SmoothIntervals },
		Doc: "Number of intervals over which the reported level is averaged, from 1 (no smoothing) to\n100. 0 means 2.",
	},
}

const (
	// maxAudioLevel is the level of silence in RFC 6464.
	maxAudioLevel = 127
	// A shorter interval holds too few 20 ms packets to measure. After a longer one, the speaker has already changed.
	minSpeakerIntervalMS = 50
	maxSpeakerIntervalMS = 10_000
	// maxSmoothIntervals is 40 s at the default interval. With more, a speaker's level would hardly leave zero.
	maxSmoothIntervals = 100
)

func (v *validation) audio() {
	a := v.c.Audio
	for _, s := range []struct {
		key                    string
		value, lowest, highest uint32
	}{
		{"audio.active_level", a.ActiveLevel, 1, maxAudioLevel},
		{"audio.min_percentile", a.MinPercentile, 1, 100},
		{"audio.update_interval", a.UpdateInterval, minSpeakerIntervalMS, maxSpeakerIntervalMS},
		{"audio.smooth_intervals", a.SmoothIntervals, 1, maxSmoothIntervals},
	} {
		if s.value != 0 && (s.value < s.lowest || s.value > s.highest) {
			v.invalid(s.key, "%d must be between %d and %d, or 0 for the default", s.value, s.lowest, s.highest)
		}
	}
}
