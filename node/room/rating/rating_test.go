package rating

import (
	"testing"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestQuality(t *testing.T) {
	for _, c := range []struct {
		name string
		s    Stats
		want livekit.ConnectionQuality
	}{
		{"nothing sent yet", Stats{}, livekit.ConnectionQuality_EXCELLENT},
		{"no loss", Stats{packets: 1000}, livekit.ConnectionQuality_EXCELLENT},
		{"a little loss", Stats{packets: 970, lost: 30}, livekit.ConnectionQuality_GOOD},
		{"speech suffers", Stats{packets: 900, lost: 100}, livekit.ConnectionQuality_POOR},
		{"high RTT", Stats{packets: 1000, RTT: 400 * time.Millisecond}, livekit.ConnectionQuality_GOOD},
		{"very high RTT", Stats{packets: 1000, RTT: time.Second}, livekit.ConnectionQuality_POOR},
		{"video held back", Stats{packets: 1000, Paused: true}, livekit.ConnectionQuality_GOOD},
		{"nothing passes", Stats{packets: 1000, Disconnected: true}, livekit.ConnectionQuality_LOST},
	} {
		got, score := c.s.Quality()
		if got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
		if score < 1 || score > 5 {
			t.Errorf("%s: score %v, want 1 to 5", c.name, score)
		}
	}
}

func TestStatsUseWorstStream(t *testing.T) {
	var s Stats
	s.AddStream(100, 10)
	s.AddStream(5000, 1)
	s.AddStream(1, minPackets/2) // too few packets to count
	if s.packets != 100 || s.lost != 10 {
		t.Fatalf("judged by %d packets and %d lost, want those of the worst direction", s.packets, s.lost)
	}
}

func TestCountersSince(t *testing.T) {
	var c Counters
	for i, step := range []struct{ packets, lost, wantPackets, wantLost uint64 }{
		{10, 1, 10, 1},
		{30, 1, 20, 0},
		{5, 0, 5, 0}, // the stream restarted
	} {
		if p, l := c.Since(step.packets, step.lost); p != step.wantPackets || l != step.wantLost {
			t.Errorf("step %d: %d and %d lost, want %d and %d", i, p, l, step.wantPackets, step.wantLost)
		}
	}
}

// Only changed qualities are returned as new, even when a node repeats its report.
func TestReportsReturnChanges(t *testing.T) {
	q := NewReports()
	report := func(node string, quality livekit.ConnectionQuality) (all, fresh int) {
		a, f := q.Update(node, &roompb.Qualities{Qualities: []*livekit.ConnectionQualityInfo{{ParticipantSid: "PA_" + node, Quality: quality}}})
		return len(a), len(f)
	}
	for i, step := range []struct {
		node       string
		quality    livekit.ConnectionQuality
		all, fresh int
	}{
		{"paris", livekit.ConnectionQuality_EXCELLENT, 1, 1},
		{"lyon", livekit.ConnectionQuality_EXCELLENT, 2, 1},
		{"paris", livekit.ConnectionQuality_EXCELLENT, 2, 0},
		{"paris", livekit.ConnectionQuality_POOR, 2, 1},
	} {
		if all, fresh := report(step.node, step.quality); all != step.all || fresh != step.fresh {
			t.Errorf("step %d: %d in all and %d new, want %d and %d", i, all, fresh, step.all, step.fresh)
		}
	}
	q.Forget("lyon")
	if all, fresh := report("paris", livekit.ConnectionQuality_POOR); all != 1 || fresh != 0 {
		t.Errorf("without lyon: %d in all and %d new, want 1 and 0", all, fresh)
	}
}
