package attack

import (
	"encoding/binary"
	"net/netip"
	"sync"
	"testing"
	"time"

	"maille/bench/integration"
	"maille/node/auth"
	"maille/proto/livekit"
)

// countMediaTo returns a function that reports how many RTP packets the node has sent to ip since the previous call.
func (s *fixture) countMediaTo(ip netip.Addr) func() int {
	var mu sync.Mutex
	packets := 0
	s.tap(func(from, to netip.AddrPort, b []byte) {
		if p := (datagram{from, to, b}); from == s.media && to.Addr() == ip && p.rtp() {
			mu.Lock()
			packets++
			mu.Unlock()
		}
	})
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		n := packets
		packets = 0
		return n
	}
}

func subscribe(sids []string, on bool) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{TrackSids: sids, Subscribe: on}}}
}

func (s *fixture) victimSids() (out []string) {
	for _, f := range s.flows {
		out = append(out, f.sent.Info.Sid)
	}
	return out
}

// A client uses the SIDs of another room's tracks in every request type that takes a track SID. It receives no media
// and no information about that room.
func TestSubscribeAcrossRooms(t *testing.T) {
	runAttack(t, func(s *fixture) {
		eve := s.join("lobby", "eve")
		packets := s.countMediaTo(netip.MustParseAddr("10.1.0.4"))
		sids := s.victimSids()
		eve.Send(subscribe(sids, true))
		eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{
			Subscribe: true, ParticipantTracks: []*livekit.ParticipantTracks{{ParticipantSid: s.ann.Join().Participant.Sid, TrackSids: sids}},
		}}})
		eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{
			TrackSids: sids, Quality: livekit.VideoQuality_HIGH, Priority: 1,
		}}})
		eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sids[0], Muted: true}}})
		time.Sleep(10 * time.Second)
		if n := packets(); n > 0 || len(eve.Participants()) > 0 {
			t.Errorf("%d packets and %v of another room", n, eve.Participants())
		}
		if p := s.bob.Participants()["ann"]; p.Tracks[0].Muted || p.Tracks[1].Muted {
			t.Error("someone else's track was muted")
		}
	})
}

// A client without the subscribe grant receives no media, whatever it requests.
func TestSubscribeWithoutGrant(t *testing.T) {
	runAttack(t, func(s *fixture) {
		no := false
		eve := s.joinAs(&auth.Claims{Identity: "eve", Video: &auth.Grants{RoomJoin: true, Room: victims, CanSubscribe: &no}})
		packets := s.countMediaTo(netip.MustParseAddr("10.1.0.4"))
		eve.Send(subscribe(s.victimSids(), true))
		time.Sleep(5 * time.Second)
		if n := packets(); n > 0 {
			t.Errorf("%d packets without the grant", n)
		}
	})
}

// After a publisher revokes a subscription permission, packets stop within 100 ms. The subscriber cannot get more
// packets by resubscribing or by sending NACKs.
func TestSubscriptionRevoked(t *testing.T) {
	runAttack(t, func(s *fixture) {
		eve, ssrc := s.watcher("eve")
		at := netip.MustParseAddr("10.1.0.4")
		newest := s.newest(at, ssrc)
		var mu sync.Mutex
		var last time.Time
		s.tap(func(from, to netip.AddrPort, b []byte) {
			if p := (datagram{from, to, b}); from == s.media && to.Addr() == at && p.rtp() && binary.BigEndian.Uint32(b[8:]) == ssrc {
				mu.Lock()
				last = time.Now()
				mu.Unlock()
			}
		})
		time.Sleep(time.Second)
		// bob keeps his permission and must be unaffected.
		s.ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{
			SubscriptionPermission: &livekit.SubscriptionPermission{TrackPermissions: []*livekit.TrackPermission{
				{ParticipantIdentity: "bob", AllTracks: true},
			}},
		}})
		revoked := time.Now()
		for range 50 {
			eve.Send(subscribe(s.victimSids(), true))
			s.check(eve.Subscriber().WriteRTCP(nackAll(ssrc, uint16(newest.Load()))))
			time.Sleep(100 * time.Millisecond)
		}
		mu.Lock()
		defer mu.Unlock()
		if after := last.Sub(revoked); after > 100*time.Millisecond || last.IsZero() {
			t.Errorf("the last packet left %v after the permission was taken back", after)
		}
	})
}

// A hidden participant appears in no participant list, and its tracks cannot be subscribed to.
func TestHiddenStaysHidden(t *testing.T) {
	runAttack(t, func(s *fixture) {
		ghost := s.joinAs(&auth.Claims{Identity: "ghost", Video: &auth.Grants{RoomJoin: true, Room: victims, Hidden: true}})
		r, info := s.rogue(ghost, "audio/opus")
		for seq := range uint16(100) {
			r.send(r.header(seq), make([]byte, 60))
			time.Sleep(20 * time.Millisecond)
		}
		for _, c := range []*integration.Client{s.ann, s.bob} {
			c.Send(subscribe([]string{info.Sid}, true))
		}
		time.Sleep(2 * time.Second)
		for _, c := range []*integration.Client{s.ann, s.bob} {
			if c.Participants()["ghost"] != nil || c.Track(info.Sid) != nil || c.Speaking(ghost.Join().Participant.Sid) {
				t.Errorf("a hidden participant shows: %v", c.Participants())
			}
		}
	})
}

// After a client unsubscribes from a track, it cannot obtain the track's packets through RTCP feedback or track
// settings.
func TestPeekingUnsubscribed(t *testing.T) {
	runAttack(t, func(s *fixture) {
		eve, ssrc := s.watcher("eve")
		newest := s.newest(netip.MustParseAddr("10.1.0.4"), ssrc)
		time.Sleep(time.Second)
		eve.Send(subscribe(s.victimSids(), false))
		time.Sleep(time.Second)
		packets := s.countMediaTo(netip.MustParseAddr("10.1.0.4"))
		for range 50 {
			eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{
				TrackSids: s.victimSids(), Quality: livekit.VideoQuality_HIGH, Width: 1280, Height: 720,
			}}})
			s.check(eve.Subscriber().WriteRTCP(nackAll(ssrc, uint16(newest.Load()))))
			time.Sleep(100 * time.Millisecond)
		}
		if n := packets(); n > 0 {
			t.Errorf("%d packets of tracks that were unsubscribed from", n)
		}
	})
}
