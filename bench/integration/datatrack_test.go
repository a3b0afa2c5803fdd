package integration

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

// trackPacket builds a data track packet whose payload is the frame number.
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

// frames returns the number of packets that a client has received for each frame of the data track with the given
// handle. It fails the test if a packet was modified.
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

// dataTrackFixture is a cluster in which ann publishes a data track in paris. Subscribers can join on any node.
type dataTrackFixture struct {
	*Cluster
	ann  *Client
	info *livekit.DataTrackInfo
	next uint16
}

func newDataTrackFixture(c *Cluster) *dataTrackFixture {
	s := &dataTrackFixture{Cluster: c}
	s.ann = s.join("paris", "ann")
	s.ann.OpenData()
	var err error
	s.info, err = s.ann.PublishDataTrack(c.t.Context(), 7, "pose")
	check(c.t, err)
	return s
}

func (s *dataTrackFixture) join(node, identity string) *Client {
	return s.Join(node, "standup", identity)
}

// subscribe subscribes cl to the data track and returns its handle.
func (s *dataTrackFixture) subscribe(cl *Client, fps uint32) uint32 {
	s.t.Helper()
	cl.Wait("news of the track", func() bool { return len(cl.Participants()["ann"].GetDataTracks()) == 1 })
	check(s.t, cl.WatchDataTrack(s.info.Sid, true, fps))
	cl.Wait("a handle", func() bool { return cl.DataHandle(s.info.Sid) != 0 })
	time.Sleep(100 * time.Millisecond) // let the subscription reach the publisher's node
	return cl.DataHandle(s.info.Sid)
}

// send sends n frames of two packets each, at 50 frames per second.
func (s *dataTrackFixture) send(n int) {
	s.t.Helper()
	for range n {
		check(s.t, s.ann.SendRaw("_data_track", trackPacket(7, s.next, true, false)))
		check(s.t, s.ann.SendRaw("_data_track", trackPacket(7, s.next, false, true)))
		s.next++
		time.Sleep(20 * time.Millisecond)
	}
	time.Sleep(100 * time.Millisecond)
}

// A data track is delivered only to its subscribers and their nodes. Each subscriber has its own handle and receives
// the frame rate that it requested.
func TestDataTrackReachesItsSubscribers(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		s := newDataTrackFixture(start(41, 20*time.Millisecond, "paris", "lyon", "brest"))
		bob, cam, dan, eve := s.join("lyon", "bob"), s.join("brest", "cam"), s.join("paris", "dan"), s.join("lyon", "eve")
		handles := map[*Client]uint32{bob: s.subscribe(bob, 0), cam: s.subscribe(cam, 0), dan: s.subscribe(dan, 10)}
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
		// Resubscribing assigns a new handle, so that late packets of the old subscription are ignored.
		check(s.t, bob.WatchDataTrack(s.info.Sid, false, 0))
		bob.Wait("no handle", func() bool { return bob.DataHandle(s.info.Sid) == 0 })
		time.Sleep(100 * time.Millisecond)
		before := len(bob.TrackPackets())
		s.send(20)
		if n := len(bob.TrackPackets()); n != before {
			t.Errorf("%d packets after unsubscribing", n-before)
		}
		if h := s.subscribe(bob, 0); h == handles[bob] {
			t.Errorf("handle %d again", h)
		}
	})
}

// A data track is rerouted when a link goes down. Changes to the publisher's subscription permissions take effect
// immediately.
func TestDataTrackReroutingAndPermissions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDataTrackFixture(Start(t, 42, 20*time.Millisecond, "paris", "lyon", "brest"))
		bob, cam := s.join("lyon", "bob"), s.join("brest", "cam")
		bobs, cams := s.subscribe(bob, 0), s.subscribe(cam, 0)
		s.withoutDetours()
		s.Net.Cut("paris", "lyon")
		s.send(100) // 2 s; detecting the link failure takes the first second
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

// Each kind of invalid data track request is rejected with its own reason.
func TestDataTrackRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDataTrackFixture(Start(t, 43, 20*time.Millisecond, "paris", "lyon", "brest"))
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

// No SDK repeats its data track subscriptions when it resumes. A follower keeps them, and their frame rate, on a node
// that has never served the room.
func TestDataTrackSurvivesFailoverOfFollower(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		s := newDataTrackFixture(start(44, 20*time.Millisecond, "paris", "lyon", "brest"))
		bob := s.joinMigratable("lyon", "bob")
		s.subscribe(bob, 10)
		s.Kill("lyon")
		time.Sleep(2 * time.Second) // until a client gives up on its node
		bob = s.resumeVia("brest", bob)
		bob.Wait("a handle", func() bool { return bob.DataHandle(s.info.Sid) != 0 })
		time.Sleep(500 * time.Millisecond) // let the data channel open
		s.send(100)
		if n := len(frames(t, bob, bob.DataHandle(s.info.Sid))); n < 19 || n > 21 {
			t.Errorf("bob got %d frames, want 20", n)
		}
	})
}

// A participant who publishes nothing but a data track keeps its sid on another node, and so its followers.
func TestDataTrackSurvivesFailoverOfPublisher(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		s := &dataTrackFixture{Cluster: start(46, 20*time.Millisecond, "paris", "lyon", "brest")}
		s.ann = s.joinMigratable("paris", "ann")
		var err error
		s.info, err = s.ann.PublishDataTrack(t.Context(), 7, "pose")
		check(t, err)
		bob := s.join("lyon", "bob")
		s.subscribe(bob, 0)
		s.Kill("paris")
		time.Sleep(2 * time.Second) // until a client gives up on its node
		s.ann = s.resumeVia("brest", s.ann)
		s.ann.OpenData()
		time.Sleep(500 * time.Millisecond) // let the subscription reach her new node
		s.send(50)
		if n := len(frames(t, bob, bob.DataHandle(s.info.Sid))); n != 50 {
			t.Errorf("bob got %d of 50 frames", n)
		}
	})
}

// A forwarded participant's data tracks reach the second room on every node, under the publisher's permissions.
func TestDataTrackIsForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newDataTrackFixture(Start(t, 45, 20*time.Millisecond, "paris", "lyon", "brest"))
		bob, cam, dan := s.join("paris", "bob"), s.Join("paris", "overflow", "cam"), s.Join("lyon", "overflow", "dan")
		s.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "overflow"}).do(
			"RoomService/ForwardParticipant",
			&livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "overflow"},
			new(livekit.ForwardParticipantResponse))
		handles := [3]uint32{s.subscribe(bob, 0), s.subscribe(cam, 0), s.subscribe(dan, 0)}
		sendAndExpect := func(want [3]int) {
			t.Helper()
			time.Sleep(200 * time.Millisecond)
			s.send(10)
			got := [3]int{
				len(frames(t, bob, handles[0])), len(frames(t, cam, handles[1])),
				len(frames(t, dan, handles[2])),
			}
			if got != want {
				t.Errorf("bob, cam and dan have %v frames, want %v", got, want)
			}
		}
		sendAndExpect([3]int{10, 10, 10})

		_, err := s.ann.PublishDataTrack(t.Context(), 8, "gaze")
		check(t, err)
		dan.Wait("the second track", func() bool { return len(dan.Participants()["ann"].GetDataTracks()) == 2 })
		s.ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{
			SubscriptionPermission: &livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{
				{ParticipantIdentity: "bob", AllTracks: true},
				{ParticipantIdentity: "dan", TrackSids: []string{s.info.Sid}},
			}},
		}})
		sendAndExpect([3]int{20, 10, 20})

		s.adminOf("lyon", "overflow").do("RoomService/RemoveParticipant",
			&livekit.RoomParticipantIdentity{Room: "overflow", Identity: "ann"}, new(livekit.RemoveParticipantResponse))
		sendAndExpect([3]int{30, 10, 20})
	})
}
