package lint

import (
	"os"
	"path/filepath"
	"testing"
)

// defaultSources names the constants that the node uses in place of a setting's 0.
var defaultSources = map[string]string{
	"audio.active_level":                    "relay/audio: ThresholdDBov",
	"audio.min_percentile":                  "relay/audio: MinActivePercent",
	"audio.smooth_intervals":                "relay/audio: Smoothing",
	"audio.update_interval":                 "node/room: tickInterval/time.Millisecond",
	"capacity.calls":                        "node/sip: callsPerCore, maxCalls",
	"capacity.encoders":                     "node/limits/overload: encodersPerCore, minEncoders",
	"limit.max_attributes_size":             "node/signal: MaxAttributes",
	"limit.max_data_blobs_size":             "node/room/data: defaultBlobBytes",
	"limit.max_data_tracks_per_participant": "node/room/data: MaxTracks",
	"limit.max_metadata_size":               "node/signal: MaxMetadata",
	"limit.max_participant_identity_length": "node/signal: MaxName",
	"limit.max_participant_name_length":     "node/room/media: MaxName",
	"limit.max_room_name_length":            "placement/state: MaxName",
	"limit.subscription_limit_audio":        "node/rtc: MaxSubscriptions",
	"limit.subscription_limit_video":        "node/rtc: MaxSubscriptions",
	"sip.pin_hook.pin_length":               "node/config: defaultHookPINLength",
	"transcribe.concurrency":                "node/subtitles: DefaultConcurrency, engineConcurrency",
	"transcribe.minutes.context_tokens":     "node/minutes/drafting: defaultContextTokens",
}

func TestDefaults(t *testing.T) {
	const path = "docs/config.md"
	text, err := os.ReadFile(filepath.Join(root(t), path))
	report(t, Defaults(Source{Path: path, Text: string(text)}, defaultSources, tree(t)), err)
}

func TestDefaultsDetectsMistakes(t *testing.T) {
	page := Source{Text: "| `right` | 0 means 2. |\n| `wrong` | 0 means 3. |\n| `new` | 0 means 2. |\n| `silent` | |\n| `off` | 0 means no limit. |\n"}
	sources := map[string]string{"right": "a: n", "wrong": "a: n", "silent": "a: n"}
	expect(t, Defaults(page, sources, []Source{{Path: "a/a.go", Text: "package a\nconst n = 2"}}),
		"wrong: the page says 3", "new: add the constant", "silent: the value has 0 numbers")
}
