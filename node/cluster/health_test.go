package cluster

import (
	"testing"
	"time"
)

func TestVerdicts(t *testing.T) {
	missed := time.Unix(100, 0)
	for name, tc := range map[string]struct {
		Evidence
		missedSince time.Time
		want        Verdict
	}{
		"data flows":                   {Evidence{LinkUp: true}, time.Time{}, Responsive},
		"a new link beats an old poll": {Evidence{LinkUp: true}, missed, Responsive},
		"only the link's path is late": {Evidence{LinkUp: true, Overdue: true}, time.Time{}, Responsive},
		"TCP is late too":              {Evidence{LinkUp: true, Overdue: true, Hung: true}, time.Time{}, Silent},
		"a long silence":               {Evidence{LinkUp: true, Quiet: true}, time.Time{}, Silent},
		"one broken path":              {Evidence{Hung: true}, time.Time{}, Unlinked},
		"nobody receives data":         {Evidence{}, missed, Down},
	} {
		h := judge(tc.Evidence, tc.missedSince)
		now := missed.Add(time.Second)
		if h.Verdict != tc.want || h.DownFor(time.Second, now) != (tc.want == Down) || h.DownFor(time.Second+1, now) {
			t.Errorf("%s: %+v, want verdict %v", name, h, tc.want)
		}
	}
}
