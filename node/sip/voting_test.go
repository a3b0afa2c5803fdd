package sip

import (
	"testing"
	"time"

	"maille/node/sip/dsp"
)

// A tone is only recognised after its first frames, which would already tell the room how the caller votes.
func TestPollKeepsTheStartOfAToneFromTheRoom(t *testing.T) {
	const speech, tone, recognisedAt = 1, 2, 23
	now := time.Unix(0, 0)
	for _, isOpen := range []bool{false, true} {
		var v voting
		if isOpen {
			v.secretUntil = now.Add(time.Second)
		}
		heard := make(map[float32]int)
		for i := range 40 {
			f := dsp.Frame{speech}
			if i > recognisedAt-4 && i <= recognisedAt {
				f[0] = tone
			}
			v.delay(&f, true, i == recognisedAt, now)
			heard[f[0]]++
		}
		if (heard[tone] == 0) != isOpen || heard[speech] < 25 {
			t.Errorf("with a poll: %t; the room gets these frames: %v", isOpen, heard)
		}
	}
}
