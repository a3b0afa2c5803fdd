package recorder

import (
	"testing"
	"time"
)

// Each character is half a second: media arrives (m) or is overdue (?), the participant is muted (-) or absent (x), or
// the recorder is frozen (_).
func TestIdleTimes(t *testing.T) {
	for script, want := range map[string]string{
		"mm--mm":     "1s at 500ms",
		"mmxxmm":     "1s at 500ms",
		"mm????mm":   "",
		"mm???xxxm":  "",
		"xxxm":       "", // after a takeover
		"m--____--m": "1s at 0s, 500ms at 3.5s",
	} {
		var f flow
		for i, state := range script {
			now := time.Duration(i) * time.Second / 2
			if state == 'm' {
				f.received(now)
			}
			if state != '_' {
				f.observe(now, state == 'm' || state == '?', state != 'x')
			}
		}
		if got := f.idle.String(); got != want {
			t.Errorf("%s: %q, want %q", script, got, want)
		}
	}
}
