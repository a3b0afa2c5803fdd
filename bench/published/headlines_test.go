package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"testing"
)

func TestCompareHeadlines(t *testing.T) {
	const readme = `| On 40% of a core | 200 <!-- checked by bench-headlines: capacity --> |
| With LiveKit | 50 <!-- checked by bench-headlines: livekit-capacity --> |
| Frozen for 14 s | up to 0.2 s <!-- checked by bench-headlines: stall --> |
| With LiveKit | 5.8 s <!-- checked by bench-headlines: livekit-stall --> |
`
	for _, tt := range []struct {
		measured map[string]float64
		want     string
	}{
		{map[string]float64{"capacity": 100, "stall": 1}, "<nil>"},
		{map[string]float64{"capacity": 900, "stall": 0, "livekit-capacity": 4, "livekit-stall": 14}, "<nil>"},
		{map[string]float64{"capacity": 96, "stall": 0}, "capacity: the README's 200 no longer holds"},
		{map[string]float64{"capacity": 200, "stall": 1.1}, "stall: the README's 0.2 no longer holds"},
		{map[string]float64{"capacity": 200, "stall": 0, "livekit-capacity": 104}, "livekit-capacity: the README's 50 no longer holds"},
		{map[string]float64{"capacity": 200, "stall": 0, "livekit-stall": 2}, "livekit-stall: the README's 5.8 no longer holds"},
		{map[string]float64{"capacity": 200}, "stall: not measured"},
		{map[string]float64{"capacity": 200, "stall": 0, "latency": 1}, "latency: the README has no such figure"},
	} {
		if got := fmt.Sprint(compareHeadlines(io.Discard, readme, tt.measured)); got != tt.want {
			t.Errorf("%v: got %q, want %q", tt.measured, got, tt.want)
		}
	}
}

func TestREADMEHasTheMeasuredHeadlines(t *testing.T) {
	const table = `| client | phase | stalls | video | audio concealed | added latency: video / audio | bitrate | overhead | full resolution after |
| sdk, vp8 | downlink, 15% loss, 14 s | 0.1 s | 30 fps, 540p | 2.0% | 12 / 80 ms | 900 kbit/s | 3% | - |
`
	measured := make(map[string]float64)
	if err := addLoss(measured, "", table); err != nil || !maps.Equal(measured, map[string]float64{"stall": 0.1, "latency": 12, "overhead": 3}) {
		t.Fatalf("read %v and %v", measured, err)
	}
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(measured, map[string]float64{"capacity": 1e6, "three-nodes": 0, "one-node": 0, "livekit-capacity": 0, "livekit-stall": 14})
	var printed strings.Builder
	if err := compareHeadlines(&printed, string(readme), measured); err != nil {
		t.Errorf("%v\n%s", err, &printed)
	}
}
