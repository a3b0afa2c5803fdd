package decoding

import (
	"testing"
	"time"
)

// lost holds the transport-wide sequence numbers that the client has not acknowledged.
type lost map[uint16]bool

func (l lost) Unacknowledged(seq uint16) bool { return l[seq] }

// call is a video at 10 fps with a keyframe every 500 ms. Each frame has three packets.
type call struct {
	requests func(ms int) bool         // asked every 100 ms
	drops    func(ms, packet int) bool // on the way to the client
	skips    func(ms, packet int) bool // on the way to the node
	silent   func(ms int) bool
}

// run returns the verdict, and its time in ms after the first packet. The verdict is empty after 10 s without one.
func (c call) run() (verdict string, ms int) {
	var check Check
	missing, seq, transportSeq := lost{}, uint16(65530), uint16(65520)
	for ms = 0; ms < 10_000; ms += 100 {
		now := int64(time.Hour + time.Duration(ms)*time.Millisecond)
		for i := range 3 {
			seq++
			if c.skips != nil && c.skips(ms, i) {
				continue
			}
			transportSeq++
			missing[transportSeq] = c.drops != nil && c.drops(ms, i)
			key := ms%500 == 0 && i == 0
			check.Sent(Packet{Seq: seq, TransportSeq: transportSeq, StartsKey: key, Marker: i == 2}, now)
		}
		undecodable := c.requests(ms) && check.Requested(missing, now)
		passed := check.Passed(c.silent != nil && c.silent(ms), now)
		switch {
		case undecodable:
			return "undecodable", ms
		case passed:
			return "passed", ms
		}
	}
	return "", ms
}

func TestOnlyRequestsAfterWholeKeyframesCount(t *testing.T) {
	always := func(ms int) bool { return ms%200 == 0 }
	packet := func(n int) func(int, int) bool { return func(_, i int) bool { return i == n } }
	for name, tt := range map[string]struct {
		call call
		want string
		ms   int
	}{
		"failing decoder":      {call{requests: always}, "undecodable", 1200},
		"first packets lost":   {call{requests: always, drops: packet(0)}, "", 10_000},
		"last packets lost":    {call{requests: always, drops: packet(2)}, "", 10_000},
		"gaps from upstream":   {call{requests: always, skips: packet(1)}, "", 10_000},
		"no end from upstream": {call{requests: always, skips: packet(2)}, "", 10_000},
		"one whole keyframe":   {call{requests: always, drops: func(ms, _ int) bool { return ms > 0 }}, "", 10_000},
		"failing decoder after loss": {
			call{requests: always, drops: func(ms, _ int) bool { return ms < 3000 }}, "undecodable", 4200,
		},
		"working decoder":            {call{requests: func(int) bool { return false }}, "passed", 2000},
		"receiver that starts late":  {call{requests: func(ms int) bool { return ms < 1000 }}, "passed", 2900},
		"decoder lost in background": {call{requests: func(ms int) bool { return ms > 3000 }}, "passed", 2000},
		"failing decoder after an outage": {
			call{requests: func(ms int) bool { return ms >= 3000 }, silent: func(ms int) bool { return ms < 3000 }},
			"undecodable", 4000,
		},
	} {
		if got, ms := tt.call.run(); got != tt.want || ms != tt.ms {
			t.Errorf("%s: %q after %d ms, want %q after %d ms", name, got, ms, tt.want, tt.ms)
		}
	}
}
