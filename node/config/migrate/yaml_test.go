package migrate

import (
	"fmt"
	"strings"
	"testing"
)

func TestYAMLErrorsNameTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"# *hunter2\r\n# d\r\nkeys: *hunter2\r\nport: 1\r\n": "line 3: unknown anchor",
		"port: 1\nkeys: |hunter2\nregion: a":                 "line 2: did not find expected comment",
		"port: @hunter2\nregion: a":                          "line 1: found character",
		"port: 1\nrtc:\n    a: 1\n    b: 2\n  c: 3\nd: 4":    "line 5: did not find expected key",
		"port: 1\nregion: \xff\nrtc: {}":                     "line 2: invalid leading UTF-8",
		"port: 1\n\n---\nregion: a":                          "livekit.yaml:3: found a second",
		"region: &r few\nroom:\n  max_participants: *r":      "livekit.yaml:3: room.max_participants must be a number",
		"room: {max_participants: .nan}":                     "livekit.yaml:1: room.max_participants must be a number",
	} {
		_, err := Translate(input(text))
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %s, want %q and no secret", text, got, want)
		}
	}
}

func TestYAMLInputIsLimited(t *testing.T) {
	var doubling strings.Builder
	doubling.WriteString("a0: &a0 {}\n")
	for i := range 20 {
		fmt.Fprintf(&doubling, "a%d: &a%[1]d {<<: [*a%d, *a%[2]d]}\n", i+1, i)
	}
	for text, want := range map[string]string{
		doubling.String():                    "too many aliases",
		"room: &r {<<: *r}":                  "too many aliases",
		strings.Repeat("port: 1\n", 1500):    "repeated keys",
		"#" + strings.Repeat(" ", textLimit): "larger than",
	} {
		if _, err := Translate(input(text)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.30q: got %.200v, want %q", text, err, want)
		}
	}
}

func TestPresetsKeepTheirText(t *testing.T) {
	r, err := Translate(input("room: {room_configurations: {010: {metadata: 2027-01-09, tags: {1.50: a}}}}"))
	if p := r.Config.Room.Presets["010"]; err != nil || p.GetMetadata() != "2027-01-09" || p.GetTags()["1.50"] != "a" {
		t.Errorf("%v: %v", err, r.Config.Room.Presets)
	}
}
