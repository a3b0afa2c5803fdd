package integration

import (
	"sync/atomic"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// A publisher revokes and then restores the subscription permission of one of two subscribers on another node. The
// subscriber is notified of both changes, and forwarding stops immediately.
func TestSubscriptionPermissionAcrossNodes(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(63, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		var denied, allowed atomic.Int32
		eve := c.JoinWith("lyon", "standup", "eve", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			switch u := m.GetSubscriptionPermissionUpdate(); {
			case u == nil:
			case u.Allowed:
				allowed.Add(1)
			default:
				denied.Add(1)
			}
		}})
		audio := ann.PublishAudio(20)
		sid := audio.Info.Sid
		for _, cl := range []*Client{bob, eve} {
			cl.WaitPackets(sid, 50)
		}
		permit := func(p *livekit.SubscriptionPermission) {
			ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: p}})
		}
		permit(&livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: "bob", AllTracks: true}}})
		time.Sleep(100 * time.Millisecond)
		heard, before := eve.Track(sid).Packets.Load(), bob.Track(sid).Packets.Load()
		time.Sleep(2 * time.Second)
		if got := eve.Track(sid).Packets.Load(); got != heard {
			t.Errorf("%d packets for eve after she was shut out", got-heard)
		}
		if got := bob.Track(sid).Packets.Load() - before; got < 95 {
			t.Errorf("bob heard %d of 100 packets meanwhile", got)
		}
		if denied.Load() != 1 {
			t.Errorf("eve was told %d times that she may not hear", denied.Load())
		}
		permit(&livekit.SubscriptionPermission{AllParticipants: true})
		eve.Wait("permission to subscribe", func() bool { return allowed.Load() == 1 })
		eve.Wait("packets again", func() bool { return eve.Track(sid).Packets.Load() > heard })
	})
}
