package quality

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"maille/node/quality/connevent"
	"maille/node/rtc"
	"maille/node/signal"
	sessionspb "maille/proto/sessions"
)

var (
	start = time.Unix(1_800_000_000, 0)
	good  = &sessionspb.Sample{DurationMs: 5000}
	poor  = &sessionspb.Sample{DurationMs: 5000, RttMs: 250, Quality: sessionspb.Quality_POOR, Cause: sessionspb.Cause_SPEAKER_UPLINK}
)

func TestMetrics(t *testing.T) {
	s := &Service{metrics: NewMetrics()}
	join, takeover := new(signal.Join), &signal.Join{Reconnect: true}
	hybrid := rtc.KeyExchange{Version: "1.3", Group: "X25519MLKEM768"}
	for _, e := range []connevent.Event{
		{Kind: connevent.Joined, Join: join},
		{Kind: connevent.Refused, Join: join},
		{Kind: connevent.Connected, Join: join, KeyExchange: hybrid},
		{Kind: connevent.Connected, Join: takeover, KeyExchange: hybrid},
		{Kind: connevent.Sampled, Join: join, Sample: good, KeyExchange: hybrid},
		{Kind: connevent.Sampled, Join: takeover, Sample: poor},
		{Kind: connevent.Sampled, Join: join, Sample: &sessionspb.Sample{DurationMs: 1500, Quality: sessionspb.Quality_FAIR, Cause: sessionspb.Cause_UPLINK}},
		{Kind: connevent.Ended, Join: join, Stalled: true, Connected: true},
		{Kind: connevent.Ended, Join: join, Negotiated: true, Stalled: true},
		{Kind: connevent.Ended, Join: join},
		{Kind: connevent.Ended, Join: join, Negotiated: true},
	} {
		s.observe(e)
	}
	registry, scrape := prometheus.NewRegistry(), httptest.NewRecorder()
	registry.MustRegister(s.metrics)
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(scrape, httptest.NewRequest(http.MethodGet, "/", nil))
	for _, want := range []string{
		`joins_total{outcome="connected"} 1`, `joins_total{outcome="failed"} 1`, `joins_total{outcome="abandoned"} 2`,
		`seconds_total{quality="good"} 5`, `seconds_total{quality="fair"} 1.5`, `seconds_total{quality="poor"} 5`,
		`poor_seconds_total{cause="speaker_uplink"} 5`, `poor_seconds_total{cause="uplink"} 0`, `rtt_seconds_sum 0.25`, `rtt_seconds_count 1`,
		`exchanges_total{dtls_version="1.3",key_exchange="X25519MLKEM768"} 2`, `exchanges_total{dtls_version="1.2",key_exchange="X25519"} 0`,
	} {
		if !strings.Contains(scrape.Body.String(), want+"\n") {
			t.Errorf("no %s in:\n%s", want, scrape.Body)
		}
	}
}

// In each case, the last samples of one participant are poor after ten good minutes.
func TestPoorCalls(t *testing.T) {
	for _, tt := range []struct {
		name                      string
		participants, poorSamples int
		later                     time.Duration
		want                      string
	}{
		{"30 s in a small meeting", 3, 6, 0, "for 16% of"},
		{"the meeting has just ended", 3, 6, 30 * time.Second, "for 33% of"},
		{"a minute later", 3, 6, time.Minute, "[]"},
		{"a short interruption", 1, 2, 0, "[]"},
		{"one bad network on a busy node", 100, 12, 0, "[]"},
	} {
		var w window
		now := start
		for left := 120; left > 0; left-- {
			now = now.Add(5 * time.Second)
			for p := range tt.participants {
				if p == 0 && left <= tt.poorSamples {
					w.add(now, poor)
				} else {
					w.add(now, good)
				}
			}
		}
		if got := fmt.Sprint(w.problems("paris", now.Add(tt.later))); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
