package integration

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	adminpb "maille/proto/admin"
)

func TestOverloadIsReported(t *testing.T) {
	for mode, want := range map[string]string{
		config.Refuse: "is overloaded (CPU 100%, memory 0%) and refuses new recordings, rooms and participants",
		config.Serve:  "is overloaded (CPU 100%, memory 0%)",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := StartWith(t, 1, 0, func(cfg *config.Config) { cfg.Capacity.Overload = mode }, "paris")
			problem := func(match func(string) bool) bool {
				return slices.ContainsFunc(c.Status("paris").Problems, func(p *adminpb.Problem) bool { return match(p.Text) })
			}
			c.Nodes["paris"].CPU.Store(100)
			time.Sleep(12 * time.Second)
			if level := c.Metrics("paris")["maille_overload_level"]; level != 3 || !problem(func(s string) bool { return s == want }) {
				t.Errorf("%s: level %v, problems %v", mode, level, c.Status("paris").Problems)
			}
			c.Nodes["paris"].CPU.Store(30)
			time.Sleep(4 * time.Second)
			if problem(func(s string) bool { return strings.Contains(s, "overloaded") }) {
				t.Errorf("%s: still overloaded at 30%% CPU", mode)
			}
		})
	}
}
