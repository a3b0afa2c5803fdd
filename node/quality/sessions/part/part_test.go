package part

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	pb "maille/proto/sessions"
)

func TestPrefix(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.77": "192.0.2.0/24", "192.0.2.77:443": "192.0.2.0/24", "192.0.2.77/32": "192.0.2.0/24", "::ffff:192.0.2.77": "192.0.2.0/24",
		"[2001:db8:1:2::9]:443": "2001:db8:1::/48", "fe80::1%eth0": "fe80::/48", "host.example": "", "": "",
	} {
		if got := Prefix(address); got != want {
			t.Errorf("Prefix(%q) = %q, want %q", address, got, want)
		}
	}
}

func TestSanitizeLimitsClientInput(t *testing.T) {
	long := "\xff" + strings.Repeat("é", 10_000)
	p := &pb.Session{JoinFailure: long, Client: &pb.Client{Os: long, Browser: "\xff"}, AllowedRegions: []string{"paris", long}}
	for i := range 1000 {
		p.Events = append(p.Events, &pb.Event{TimeMs: int64(i), Detail: long})
	}
	Sanitize(p)
	if b, err := proto.Marshal(p); err != nil || len(b) > 3000 {
		t.Errorf("encoded %d bytes: %v", len(b), err)
	}
	if p.Events[eventLimit-1].TimeMs != 999 || len(p.AllowedRegions) == 0 {
		t.Errorf("the latest event or the restriction is lost: %v", p)
	}
}

// A session whose quality keeps changing stays small, and a cause that appears late can still become the main one.
func TestAddIsBounded(t *testing.T) {
	p, now := new(pb.Session), int64(0)
	add := func(n int, q pb.Quality, cause pb.Cause, culprit string) {
		for i := range n {
			now += 5000
			Add(p, &pb.Sample{TimeMs: now, DurationMs: 5000, Quality: q, Cause: cause, Culprit: culprit, DownLossPermille: uint32(i % 7)})
		}
	}
	for i := range 200 {
		add(2, pb.Quality_POOR, pb.Cause_SPEAKER_UPLINK, fmt.Sprint(i))
		add(1, pb.Quality_GOOD, pb.Cause_NONE, "")
	}
	add(10, pb.Quality_POOR, pb.Cause_DOWNLINK, "")
	add(100, pb.Quality_GOOD, pb.Cause_NONE, "")
	if f := p.Findings[0]; len(p.Findings) != findingLimit || f.Cause != pb.Cause_DOWNLINK || f.PoorMs != 50_000 || f.Worst.DownLossPermille != 6 {
		t.Errorf("findings: %v", p.Findings)
	}
	if p.Totals.PoorMs != 410*5000 || p.Totals.SampledMs != now {
		t.Errorf("totals: %v", p.Totals)
	}
	var end int64
	for _, s := range p.Timeline {
		if s.StartMs != end {
			t.Errorf("span %v follows %d", s, end)
		}
		end = s.EndMs
	}
	if last := p.Timeline[len(p.Timeline)-1]; len(p.Timeline) != spanLimit || last.Quality != pb.Quality_GOOD || last.StartMs != now-500_000 {
		t.Errorf("%d spans, the last is %v", len(p.Timeline), last)
	}
}
