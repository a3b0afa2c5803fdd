package room

import (
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// reportCameras applies another node's roster, in which Bob has the video tracks TR_0 to TR_n-1.
func (s *testRoom) reportCameras(n int) (sids []string) {
	bob := &roompb.Member{Info: &livekit.ParticipantInfo{Identity: "bob", Sid: "PA_bob"}}
	for i := range n {
		sid := fmt.Sprint("TR_", i)
		sids, bob.Tracks = append(sids, sid), append(bob.Tracks, &roompb.TrackFacts{Sid: sid, Mime: "video/VP8"})
		bob.Info.Tracks = append(bob.Info.Tracks, &livekit.TrackInfo{
			Sid: sid, Type: livekit.TrackType_VIDEO, Codecs: []*livekit.SimulcastCodecInfo{{MimeType: "video/VP8"}},
		})
	}
	if err := s.room.callErr(func() error {
		changes, err := s.room.roster.Snapshot("lyon", &roompb.Roster{Version: 1, Members: []*roompb.Member{bob}})
		s.room.apply(changes)
		return err
	}); err != nil {
		s.t.Fatal(err)
	}
	return sids
}

// sentVideoLimits returns the limits in the latest token that Ann has been sent.
func (s *testRoom) sentVideoLimits() (limits map[string]auth.VideoLimit) {
	time.Sleep(5 * time.Second) // subscriptions start gradually
	_ = s.room.call(func() { limits = s.room.local["ann"].token.videoLimits })
	return limits
}

func TestTokenCarriesVideoLimits(t *testing.T) {
	const high, medium = livekit.VideoQuality_HIGH, livekit.VideoQuality_MEDIUM
	for name, tt := range map[string]struct {
		settings *livekit.UpdateTrackSettings
		adaptive bool
		tracks   int
		want     int
		limit    auth.VideoLimit
	}{
		"quality":  {&livekit.UpdateTrackSettings{Quality: medium}, false, 1, 1, auth.VideoLimit{1, 0, 0, 0}},
		"size":     {&livekit.UpdateTrackSettings{Width: 16, Height: 9}, false, 1, 1, auth.VideoLimit{0, 16, 9, 0}},
		"fps":      {&livekit.UpdateTrackSettings{Quality: high, Fps: 5}, false, 1, 1, auth.VideoLimit{2, 0, 0, 5}},
		"too many": {&livekit.UpdateTrackSettings{Quality: medium}, false, 26, 25, auth.VideoLimit{1, 0, 0, 0}},
		"default":  {settings: &livekit.UpdateTrackSettings{Quality: high}, tracks: 1},
		"disabled": {settings: &livekit.UpdateTrackSettings{Disabled: true}, tracks: 1},
		"adaptive": {settings: &livekit.UpdateTrackSettings{Quality: medium}, adaptive: true, tracks: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSimulatedRoom(t)
			tt.settings.TrackSids = s.reportCameras(tt.tracks)
			ann := s.join("ann", func(j *signal.Join) {
				j.Client.Sdk, j.SinglePC, j.AdaptiveStream = livekit.ClientInfo_JS, true, tt.adaptive
			})
			ann.requests <- &livekit.SignalRequest{
				Message: &livekit.SignalRequest_TrackSetting{TrackSetting: tt.settings},
			}
			if got := s.sentVideoLimits(); len(got) != tt.want || got["TR_0"] != tt.limit {
				t.Errorf("%s: the token has %v, want %d times %v", name, got, tt.want, tt.limit)
			}
		})
	}
}

// Bob resumes after Ann, so livekit-client does not repeat her settings for his camera.
func TestVideoLimitsAwaitTheirPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, want := newSimulatedRoom(t), map[string]auth.VideoLimit{"TR_0": {0, 320, 180, 15}}
		ann := s.resumeAnn(livekit.ClientInfo_JS, func(j *signal.Join) { j.Claims.Session.VideoLimits = want })
		time.Sleep(time.Second)
		s.reportCameras(2)
		offer := audioSDP("offer", "a=recvonly")
		ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: offer}}
		if got := s.sentVideoLimits(); !maps.Equal(got, want) {
			t.Errorf("the next token has %v, want %v", got, want)
		}
	})
}
