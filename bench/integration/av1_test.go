package integration

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// A browser receives all layers of an AV1 track if it has negotiated the dependency descriptor. The publisher's dynacast
// state shows what the only subscriber receives.
func TestAV1LayersFollowTheNegotiation(t *testing.T) {
	const js = livekit.ClientInfo_JS
	for name, tt := range map[string]struct {
		subscriber client.Options
		backup     string
		want       []bool
	}{
		"descriptor, one connection":     {client.Options{SDK: js, Single: true, DependencyDescriptor: true}, "video/VP8", allLayers},
		"descriptor, two connections":    {client.Options{SDK: js, DependencyDescriptor: true}, "video/VP8", allLayers},
		"no descriptor, one connection":  {client.Options{SDK: js, Single: true}, "video/VP8", noLayers},
		"no descriptor, two connections": {client.Options{SDK: js}, "video/VP8", allLayers},
		"no descriptor and no backup":    {client.Options{SDK: js, Single: true}, "", []bool{true, false, false}},
		"no descriptor in a native SDK":  {client.Options{Single: true}, "video/VP8", allLayers},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 25, 20*time.Millisecond, "paris")
				ann := c.Join("paris", "standup", "ann")
				sid := ann.PublishLayered("video/AV1", tt.backup, 5, 200).Info.Sid
				c.JoinWith("paris", "standup", "bob", tt.subscriber)
				time.Sleep(20 * time.Second) // a new track is sent with all layers at first
				av1, vp8 := ann.Subscribed(sid, "av1"), ann.Subscribed(sid, "vp8")
				if !slices.Equal(av1, tt.want) || slices.Contains(vp8, true) != slices.Equal(tt.want, noLayers) {
					t.Errorf("subscribed layers are %v for AV1 and %v for VP8, want %v for AV1", av1, vp8, tt.want)
				}
			})
		})
	}
}

// Safari accepts AV1 but cannot show it. It gets the backup codec, or a subscription error if there is none.
func TestWebKitNeverReceivesAV1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 26, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		backed, alone := ann.PublishLayered("video/AV1", "video/VP8", 5, 200),
			ann.PublishLayered("video/AV1", "", 5, 200)
		var refused atomic.Value
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{
			SDK: livekit.ClientInfo_JS, Browser: "safari", Single: true, DependencyDescriptor: true,
			OnSignal: func(m *livekit.SignalResponse) {
				if r := m.GetSubscriptionResponse(); r.GetErr() == livekit.SubscriptionError_SE_CODEC_UNSUPPORTED {
					refused.Store(r.TrackSid)
				}
			},
		})
		sid := backed.Info.Sid
		ann.Wait("a request for VP8", func() bool { return slices.Contains(ann.Subscribed(sid, "vp8"), true) })
		ann.PublishBackup(backed)
		bob.WaitPackets(sid, 10)
		if got := bob.Track(sid).Mime; got != "video/VP8" {
			t.Errorf("Safari receives %s", got)
		}
		if got := refused.Load(); got != alone.Info.Sid || bob.Track(alone.Info.Sid) != nil {
			t.Errorf("the refused track is %v, want %s, which has only AV1", got, alone.Info.Sid)
		}
	})
}
