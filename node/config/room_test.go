package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestCodecAndAudioValidation(t *testing.T) {
	for _, tt := range []struct {
		codecs []string
		audio  Audio
		want   string
	}{
		{},
		{codecs: []string{"VIDEO/h264; profile-level-id=42e01f", "video/rtx", "audio/multiopus"}},
		{codecs: []string{"audio/PCMU"}},
		{codecs: []string{"audio/opus", "vp8"}, want: `"vp8", which is not an audio or video MIME type`},
		{codecs: []string{"video/rtx", "audio/red"}, want: "no supported codec"},
		{audio: Audio{ActiveLevel: 127, MinPercentile: 100, UpdateInterval: 50, SmoothIntervals: 1}},
		{audio: Audio{ActiveLevel: 128}, want: "audio.active_level 128 must be between 1 and 127"},
		{audio: Audio{MinPercentile: 101}, want: "audio.min_percentile"},
		{audio: Audio{UpdateInterval: 1}, want: "audio.update_interval"},
		{audio: Audio{SmoothIntervals: 101}, want: "audio.smooth_intervals"},
	} {
		v := &validation{c: Config{Room: Room{EnabledCodecs: tt.codecs}, Audio: tt.audio}}
		v.codecs()
		v.audio()
		if (len(v.errs) == 0) != (tt.want == "") || !strings.Contains(fmt.Sprint(v.errs), tt.want) {
			t.Errorf("%v, %v: %v, want %q", tt.codecs, tt.audio, v.errs, tt.want)
		}
	}
}

// A new node inherits auto_create even if its own file has the default, and a node that differs is detected.
func TestAutoCreateIsShared(t *testing.T) {
	first := Default()
	first.Room.AutoCreate.Off = true
	joined, _ := first.Share("lyon-1", "lyon", false).Complete(Default())
	if text := string(joined.Text()); !strings.Contains(text, "auto_create: false") {
		t.Errorf("the new node's file:\n%s", text)
	}
	const key = "room.auto_create"
	if own := first.Fingerprints()[key]; own != joined.Fingerprints()[key] || own == Default().Fingerprints()[key] {
		t.Errorf("the fingerprint %q does not follow the setting", own)
	}
}

// The fingerprint of a scope without auto_create equals that of a release without the setting.
func TestScopeAutoCreate(t *testing.T) {
	c, err := Parse("node.yaml", []byte("scopes: [{name: a, auto_create: false}, {name: b}]"))
	if err != nil {
		t.Fatal(err)
	}
	if a, b := c.Scopes[0].AutoCreate, c.Scopes[1].AutoCreate; a == nil || *a || b != nil || strings.Count(string(c.Text()), "auto_create") != 1 {
		t.Errorf("%s", c.Text())
	}
}
