package integration

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node/admin/summary"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

func TestPoorCallsAreReportedWithoutHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 20 * time.Millisecond
		c := StartWith(t, 1, delay, func(c *config.Config) { c.History.Enabled.Off = true }, "paris", "lyon")
		expectProblem := func(want bool) {
			t.Helper()
			problems := c.Status("lyon").Problems
			if slices.ContainsFunc(problems, func(p *adminpb.Problem) bool { return p.Kind == summary.PoorCalls && p.Node == "paris" }) != want {
				t.Errorf("problems: %v; want poor calls: %v", problems, want)
			}
		}
		c.Join("paris", "call", "ada").PublishAudio(20)
		time.Sleep(15 * time.Second)
		expectProblem(false)
		c.Net.OneWay("client-1", "node-paris", sim.Path{Delay: delay, Loss: 0.3})
		time.Sleep(30 * time.Second)
		expectProblem(true)
		metrics := c.Metrics("paris")
		for name, least := range map[string]float64{
			`maille_session_poor_seconds_total{cause="uplink"}`: 20,
			`maille_session_seconds_total{quality="good"}`:      5,
			`maille_session_joins_total{outcome="connected"}`:   1,
			`maille_client_rtt_seconds_count`:                   1,
		} {
			if metrics[name] < least {
				t.Errorf("%s is %v, want at least %v", name, metrics[name], least)
			}
		}
	})
}
