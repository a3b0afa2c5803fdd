package access

import (
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/netpath"
)

func TestSharesHoldInAnyStretchOfParticipants(t *testing.T) {
	lines := []Line{{Name: "a", Percent: 35}, {Name: "b", Percent: 5}}
	for first := range 100 {
		counts := make(map[string]float64)
		for n := range 40 {
			counts[Assign(lines, first+n).Name]++
		}
		if math.Abs(counts["a"]-14) > 2 || math.Abs(counts["b"]-2) > 1 {
			t.Fatalf("from %d: %v", first, counts)
		}
	}
}

func TestInvalidLines(t *testing.T) {
	for want, lines := range map[string][]Line{
		"taken":         {{Name: Direct}},
		"more than all": {{Name: "a", Percent: 60}, {Name: "b", Percent: 50}},
		"transport":     {{Name: "a", Transport: "quic"}},
		"rate":          {{Name: "a", DownMbit: math.NaN()}},
		"loss_percent":  {{Name: "a", LossPercent: 100}},
	} {
		if err := Check(lines); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestUDPLosesWhatTCPDelays(t *testing.T) {
	const packets, rtt = 2000, 80 * time.Millisecond
	for transport, wantShare := range map[Transport]float64{UDP: .9, TCP: 1} {
		synctest.Test(t, func(t *testing.T) {
			d := newDirection(Line{Transport: transport, RTT: rtt, LossPercent: 10, Burst: 2}, 0, netpath.NewFlow(1, 0))
			go d.run(t.Context())
			arrived, slowest := 0.0, time.Duration(0)
			for range packets {
				sent := time.Now()
				d.carry(t.Context(), nil, func([]byte) { arrived, slowest = arrived+1, max(slowest, time.Since(sent)) })
				time.Sleep(20 * time.Millisecond)
			}
			synctest.Sleep(time.Minute)
			if math.Abs(arrived/packets-wantShare) > .03 || (slowest == rtt/2) != (transport == UDP) {
				t.Errorf("%s: %v packets arrived, within %v", transport, arrived, slowest)
			}
		})
	}
}
