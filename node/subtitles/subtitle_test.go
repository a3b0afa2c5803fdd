package subtitles

import (
	"testing"
	"time"
)

func TestPhrasesSendEachWordOnce(t *testing.T) {
	var p phrases
	for _, c := range []struct {
		ms         time.Duration
		text, want string
	}{
		{0, "Good", ""},
		{300, "Good morning.", "Good morning."},
		{900, "Good morning. Let", ""},
		{1900, "Good morning. Let us", "Let us"},
		{4000, "Good morning.", ""}, // a retry
		{4100, "Good morning. Let us start.", "start."},
	} {
		if got := p.collect(c.text, epoch.Add(c.ms*time.Millisecond)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
