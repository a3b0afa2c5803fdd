package transcribe

import (
	"testing"
	"time"
)

func TestPhrasesSendEachWordOnce(t *testing.T) {
	var p phrases
	for _, c := range []struct {
		ms         time.Duration
		text, want string
		final      bool
	}{
		{0, "Good", "", false},
		{300, "Good morning.", "Good morning.", false},
		{900, "Good morning. Let", "", false},
		{1900, "Good morning. Let us", "Let us", false},
		{4000, "Good morning.", "", false}, // a retry
		{4100, "Good morning. Let us start", "start", true},
	} {
		if got := p.next(c.text, c.final, epoch.Add(c.ms*time.Millisecond)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
