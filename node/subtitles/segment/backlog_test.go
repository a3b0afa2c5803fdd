package segment

import (
	"testing"
	"time"
)

// The second of two utterances is spoken at 5 s, while nothing arrives from 3 s to 8 s.
func TestUtteranceAfterAStall(t *testing.T) {
	const from, to = 3 * time.Second, 8 * time.Second
	for name, c := range map[string]struct {
		arrival func(sent time.Duration) time.Duration // of the packets from the stall on
		want    time.Duration
	}{
		"frozen node":  {func(sent time.Duration) time.Duration { return max(sent, to+sent/1000) }, 5 * time.Second},
		"paused clock": {func(sent time.Duration) time.Duration { return sent + to - from }, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			s, word := New(testRate), voice(time.Second)
			var starts []time.Duration
			packets := stream(silence(time.Second), word, silence(3*time.Second), word, silence(4*time.Second), word)
			for i, p := range packets {
				at := time.Duration(i+1) * frameDuration
				if at > from {
					at = c.arrival(at)
				}
				for _, chunk := range s.Push(p, epoch.Add(at)) {
					if chunk.First {
						starts = append(starts, chunk.Start.Sub(epoch))
					}
				}
			}
			if len(starts) != 3 {
				t.Fatalf("the utterances start at %v", starts)
			}
			between(t, "start", starts[1], c.want-400*ms, c.want)
			between(t, "time to the next", starts[2]-starts[1], 4900*ms, 5100*ms)
		})
	}
}
