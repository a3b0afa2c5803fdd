package integration

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// distinctReports returns the webhooks as a backend sees them that drops repeated IDs.
func (s *show) distinctReports() string {
	s.hooks.mu.Lock()
	defer s.hooks.mu.Unlock()
	var got []string
	seen := make(map[string]bool)
	for _, e := range s.hooks.accepted {
		if !seen[e.Id] {
			got, seen[e.Id] = append(got, strings.TrimPrefix(e.Event, "ingress_")), true
		}
	}
	return strings.Join(got, " ")
}

func TestEncoderOutlastsPartition(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, input := range []livekit.IngressInput{livekit.IngressInput_RTMP_INPUT, livekit.IngressInput_WHIP_INPUT} {
		t.Run(fmt.Sprint(input), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startShow(t, 354, input)
				var hangUp func()
				if input == livekit.IngressInput_RTMP_INPUT {
					e, err := s.encode("paris", s.ingress.StreamKey)
					check(t, err)
					hangUp = e.close
				} else {
					o := s.whipOptions("paris", "", "", "/w")
					o.Token = s.ingress.StreamKey
					obs, _, err := client.Publish(t.Context(), o, 1, 30, 100, nil)
					check(t, err)
					hangUp = sync.OnceFunc(func() { check(t, obs.Close(t.Context())) })
					defer hangUp()
				}
				s.plays()
				before := s.waitStatus(livekit.IngressState_ENDPOINT_PUBLISHING)
				for _, peer := range []string{"node-lyon", "node-brest"} {
					s.Net.Cut("node-paris", peer)
				}
				s.waitFor(time.Minute, "ingress_ended", func() bool { return s.distinctReports() == "started ended" })
				time.Sleep(15 * time.Second)
				for _, peer := range []string{"node-lyon", "node-brest"} {
					s.Net.Heal("node-paris", peer)
				}
				took := s.waitFor(time.Minute, "ingress_started", func() bool {
					return s.distinctReports() == "started ended started"
				})
				t.Logf("corrected after %v", took)
				after := s.waitStatus(livekit.IngressState_ENDPOINT_PUBLISHING)
				if after.ResourceId != before.ResourceId || after.EndedAt != 0 {
					t.Errorf("the state was %v, and is %v", before, after)
				}
				s.ann.More(s.video, 50)
				hangUp()
				s.waitStatus(livekit.IngressState_ENDPOINT_INACTIVE)
				s.waitFor(time.Minute, "ingress_ended", func() bool {
					return s.distinctReports() == "started ended started ended"
				})
			})
		})
	}
}
