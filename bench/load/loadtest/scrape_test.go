package loadtest

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const metrics = `# TYPE process_cpu_seconds_total counter
process_cpu_seconds_total 1.5
process_resident_memory_bytes 5e+07
# TYPE maille_client_packets_total counter
maille_client_packets_total{direction="in",kind="audio",region="paris"} 10
maille_client_packets_total{direction="out",kind="audio",region="paris"} 200
maille_client_packets_total{direction="out",kind="video",region="paris"} 3000
maille_participants_active 7
maille_raft_is_leader 1
maille_link_up{peer="lyon-1"} 1
maille_link_rtt_seconds{peer="lyon-1"} 0.006
maille_link_packets_total{direction="in",peer="lyon-1"} 1
maille_link_packets_total{direction="out",peer="lyon-1"} 20
maille_link_bytes_total{direction="out",peer="lyon-1"} 20000
maille_link_packets_lost_total{peer="lyon-1"} 3
maille_link_up{peer="nice-1"} 0
`

func TestParseMetrics(t *testing.T) {
	got, err := parseMetrics(strings.NewReader(metrics))
	want := reading{cpu: 1500 * time.Millisecond, memory: 5e7, packets: 3200, participants: 7, leader: true, links: map[string]linkReading{
		"lyon-1": {up: true, packets: 20, bytes: 20000, lost: 3, rtt: 6 * time.Millisecond}, "nice-1": {},
	}}
	if err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	others := "# TYPE go_threads gauge\ngo_threads 9\nmaille_rooms_active 1\n"
	if kept, err := wantedLines(strings.NewReader(others + metrics)); err != nil || kept.String() != metrics {
		t.Errorf("%v, and the lines to parse are\n%s", err, kept)
	}
	if _, err := parseMetrics(strings.NewReader("<html>")); err == nil {
		t.Error("HTML was parsed as metrics")
	}
}
