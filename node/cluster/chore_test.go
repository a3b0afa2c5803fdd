package cluster

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func TestChoreDesignation(t *testing.T) {
	const delay, long = 5 * time.Second, time.Hour
	type peers = map[string]Health
	now, up := time.Unix(1e6, 0), Health{Verdict: Responsive}
	down := func(d time.Duration) Health { return Health{Verdict: Down, DownSince: now.Add(-d)} }
	for name, tc := range map[string]struct {
		peers      peers // as node c sees them
		unseen     int
		uptime     time.Duration
		ineligible string
		want       bool
	}{
		"a single server starts":           {want: true},
		"first by name":                    {peers: peers{"d": up}, uptime: long, want: true},
		"an earlier node is alive":         {peers: peers{"a": down(long), "b": up}, uptime: long},
		"its link is silent":               {peers: peers{"b": {Verdict: Silent}}, uptime: long},
		"only peers can reach it":          {peers: peers{"b": {Verdict: Unlinked}}, uptime: long},
		"it is suspected briefly":          {peers: peers{"b": down(delay - 1)}, uptime: long},
		"it is down for the delay":         {peers: peers{"b": down(delay)}, uptime: long, want: true},
		"its replacement fails too":        {peers: peers{"a": down(long), "b": down(0)}, uptime: long},
		"a later node fails":               {peers: peers{"d": down(0)}, uptime: long, want: true},
		"the small side of a partition":    {peers: peers{"a": down(long), "b": down(long)}, uptime: long, want: true},
		"started, with a peer unseen":      {peers: peers{"d": up}, unseen: 1, uptime: delay - 1},
		"started, with all peers seen":     {peers: peers{"d": up}, want: true},
		"started, and peers never respond": {unseen: 2, uptime: delay, want: true},
		"the earlier node is ineligible":   {peers: peers{"b": up}, uptime: long, ineligible: "b", want: true},
		"this node is ineligible":          {uptime: long, ineligible: "c"},
	} {
		chore := Chore{Delay: delay}
		if tc.ineligible != "" {
			chore.Eligible = func(node string) bool { return node != tc.ineligible }
		}
		v := choreView{
			self: "c", started: now.Add(-tc.uptime), seen: slices.Collect(maps.Keys(tc.peers)),
			health: func(node string) Health { return tc.peers[node] },
			size:   func() int { return 1 + len(tc.peers) + tc.unseen },
		}
		if got := chore.designates(v, now); got != tc.want {
			t.Errorf("%s: designated is %v, want %v", name, got, tc.want)
		}
	}
}
