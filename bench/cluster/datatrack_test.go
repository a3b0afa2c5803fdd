package cluster

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

// trackPacket returns a packet of a data track. Its payload is the number of the frame.
func trackPacket(handle, frame uint16, first, last bool) []byte {
	b := make([]byte, 12, 16)
	if first {
		b[0] |= 1 << 4
	}
	if last {
		b[0] |= 1 << 3
	}
	binary.BigEndian.PutUint16(b[2:], handle)
	binary.BigEndian.PutUint16(b[6:], frame)
	return binary.BigEndian.AppendUint16(b, frame)
}

// frames returns how many packets of each frame a client has received for a handle. It fails if
// one was changed.
func frames(t *testing.T, cl *Client, handle uint32) map[int]int {
	t.Helper()
	out := make(map[int]int)
	for _, b := range cl.TrackPackets() {
		frame := binary.BigEndian.Uint16(b[6:])
		if uint32(binary.BigEndian.Uint16(b[2:])) != handle {
			continue
		}
		if !bytes.Equal(b, trackPacket(uint16(handle), frame, b[0]&(1<<4) != 0, b[0]&(1<<3) != 0)) {
			t.Errorf("%x is not what was sent", b)
		}
		out[int(frame)]++
	}
	return out
}

// dataScene has a data track that is published in paris, and participants on all nodes.
type dataScene struct {
	*Cluster
	ann  *Client
	info *livekit.DataTrackInfo
	next uint16
}

func newDataScene(c *Cluster) *dataScene {
	s := &dataScene{Cluster: c}
	s.ann = s.join("paris", "ann")
	s.ann.OpenData()
	var err error
	s.info, err = s.ann.PublishDataTrack(c.t.Context(), 7, "pose")
	check(c.t, err)
	return s
}

func (s *dataScene) join(node, identity string) *Client {
	return s.Join(node, "standup", identity)
}

// watch subscribes and returns the handle.
func (s *dataScene) watch(cl *Client, fps uint32) uint32 {
	s.t.Helper()
	cl.Wait("news of the track", func() bool { return len(cl.Participants()["ann"].GetDataTracks()) == 1 })
	check(s.t, cl.WatchDataTrack(s.info.Sid, true, fps))
	cl.Wait("a handle", func() bool { return cl.DataHandle(s.info.Sid) != 0 })
	time.Sleep(100 * time.Millisecond) // the node asks the publisher's
	return cl.DataHandle(s.info.Sid)
}

// send sends frames of two packets, 50 per second.
func (s *dataScene) send(n int) {
	s.t.Helper()
	for range n {
		check(s.t, s.ann.SendRaw("_data_track", trackPacket(7, s.next, true, false)))
		check(s.t, s.ann.SendRaw("_data_track", trackPacket(7, s.next, false, true)))
		s.next++
		time.Sleep(20 * time.Millisecond)
	}
	time.Sleep(100 * time.Millisecond)
}

// Only subscribers and their nodes get a data track, each subscriber with its own handle and at
// the rate that it wants.
func TestDataTrackReachesItsSubscribers(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		s := newDataScene(start(41, 20*time.Millisecond, "paris", "lyon", "brest"))
		bob, cam, dan, eve := s.join("lyon", "bob"), s.join("brest", "cam"), s.join("paris", "dan"), s.join("lyon", "eve")
		handles := map[*Client]uint32{bob: s.watch(bob, 0), cam: s.watch(cam, 0), dan: s.watch(dan, 10)}
		s.send(100)
		for cl, want := range map[*Client]int{bob: 100, cam: 100, dan: 20} {
			got := frames(t, cl, handles[cl])
			if len(got) < want-1 || len(got) > want+1 {
				t.Errorf("%s got %d frames, want %d", cl.Join().Participant.Identity, len(got), want)
			}
			for f, n := range got {
				if n != 2 {
					t.Errorf("%s got %d of the 2 packets of frame %d", cl.Join().Participant.Identity, n, f)
				}
			}
		}
		if n := len(eve.TrackPackets()); n != 0 {
			t.Errorf("eve got %d packets she did not ask for", n)
		}
		// After he unsubscribes and subscribes again, the handle differs, so that late packets do
		// not count.
		check(s.t, bob.WatchDataTrack(s.info.Sid, false, 0))
		bob.Wait("no handle", func() bool { return bob.DataHandle(s.info.Sid) == 0 })
		time.Sleep(100 * time.Millisecond)
		before := len(bob.TrackPackets())
		s.send(20)
		if n := len(bob.TrackPackets()); n != before {
			t.Errorf("%d packets after unsubscribing", n-before)
		}
		if h := s.watch(bob, 0); h == handles[bob] {
			t.Errorf("handle %d again", h)
		}
	})
}

// After a link is cut, a data track takes another route. Changed permissions of the publisher are
// effective at once.
func TestDataTrackCutAndRestricted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDataScene(Start(t, 42, 20*time.Millisecond, "paris", "lyon", "brest"))
		bob, cam := s.join("lyon", "bob"), s.join("brest", "cam")
		bobs, cams := s.watch(bob, 0), s.watch(cam, 0)
		s.Net.Cut("paris", "lyon")
		s.send(100) // 2 s, of which the first until the cut is noticed
		if n := len(frames(t, bob, bobs)); n < 40 || n > 60 {
			t.Errorf("bob got %d of 100 frames during the cut", n)
		}
		s.Net.Heal("paris", "lyon")
		time.Sleep(5 * time.Second)
		before := len(frames(t, bob, bobs))
		s.send(50)
		if n := len(frames(t, bob, bobs)) - before; n != 50 {
			t.Errorf("bob got %d of 50 frames after the heal", n)
		}
		s.ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{
			SubscriptionPermission: &livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{
				{ParticipantIdentity: "cam", TrackSids: []string{s.info.Sid}},
			}},
		}})
		time.Sleep(100 * time.Millisecond)
		before = len(bob.TrackPackets())
		s.send(50)
		if n := len(bob.TrackPackets()); n != before {
			t.Errorf("bob got %d packets without permission", n-before)
		}
		if n := len(frames(t, cam, cams)); n != 200 {
			t.Errorf("cam got %d of 200 frames", n)
		}
		s.ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UnpublishDataTrackRequest{
			UnpublishDataTrackRequest: &livekit.UnpublishDataTrackRequest{PubHandle: 7},
		}})
		for _, cl := range []*Client{bob, cam} {
			cl.Wait("its end", func() bool { return len(cl.Participants()["ann"].GetDataTracks()) == 0 })
		}
	})
}

// Each refusal of a data track has its own reason.
func TestDataTrackRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDataScene(Start(t, 43, 20*time.Millisecond, "paris", "lyon", "brest"))
		mute := s.JoinAs("lyon", &auth.Claims{Identity: "mute", Video: &auth.Grants{RoomJoin: true, Room: "standup", CanPublishData: new(false)}})
		for _, tt := range []struct {
			cl     *Client
			handle uint32
			name   string
			want   livekit.RequestResponse_Reason
		}{
			{s.ann, 0, "a", livekit.RequestResponse_INVALID_HANDLE},
			{s.ann, 65536, "a", livekit.RequestResponse_INVALID_HANDLE},
			{s.ann, 7, "a", livekit.RequestResponse_DUPLICATE_HANDLE},
			{s.ann, 8, "", livekit.RequestResponse_INVALID_NAME},
			{s.ann, 8, string(make([]byte, 257)), livekit.RequestResponse_INVALID_NAME},
			{s.ann, 8, "pose", livekit.RequestResponse_DUPLICATE_NAME},
			{mute, 1, "a", livekit.RequestResponse_NOT_ALLOWED},
		} {
			before := len(tt.cl.Refused())
			tt.cl.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PublishDataTrackRequest{
				PublishDataTrackRequest: &livekit.PublishDataTrackRequest{PubHandle: tt.handle, Name: tt.name},
			}})
			tt.cl.Wait("refusal", func() bool { return len(tt.cl.Refused()) > before })
			got := tt.cl.Refused()[before]
			if got.Reason != tt.want || got.GetPublishDataTrack().GetPubHandle() != tt.handle {
				t.Errorf("%d %.10q: %v, want %v", tt.handle, tt.name, got, tt.want)
			}
		}
		var err error
		n := 1
		for ; err == nil && n < 100; n++ {
			_, err = s.ann.PublishDataTrack(t.Context(), uint32(100+n), string(rune('a'+n)))
		}
		refused := s.ann.Refused()
		if n > 50 || refused[len(refused)-1].Reason != livekit.RequestResponse_LIMIT_EXCEEDED {
			t.Errorf("after %d tracks: %v", n, err)
		}
	})
}
