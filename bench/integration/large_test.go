package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// A client with Chromium's SDP receives the microphones and cameras of 300 participants through an entry node, and then
// resumes. Firefox stays within its limit of 128 m-lines. To keep the test short, each publishing connection carries
// the tracks of ten participants.
func TestSixHundredTracks(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 10*time.Millisecond, "paris", "lyon")
		const publishers, tracksEach = 30, 20
		for i := range publishers {
			p := c.JoinWith("paris", "plenary", fmt.Sprint("publisher-", i), client.Options{NoAutoSubscribe: true, Forget: true})
			for j := range tracksEach {
				mime, req := webrtc.MimeTypeOpus, &livekit.AddTrackRequest{Cid: fmt.Sprint("track-", j), Source: livekit.TrackSource_MICROPHONE}
				if j%2 == 1 {
					mime, req.Type, req.Source = webrtc.MimeTypeVP8, livekit.TrackType_VIDEO, livekit.TrackSource_CAMERA
				}
				local, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: mime}, req.Cid, "stream")
				check(t, err)
				p.PublishTrack(local, req)
			}
		}
		var seen mediaSectionCounter
		viewer, err := c.Connect("lyon", client.Options{
			Token: c.Token(defaultClaims("viewer", "plenary")), Single: true, Chromium: true, OnSignal: seen.onSignal,
		}, "?region=paris")
		check(t, err)
		if node := livekit.NodeOf(viewer.Join().Participant); node != "paris" {
			t.Fatalf("the viewer is on %s, so its signalling is not proxied", node)
		}
		all := func() bool { return len(viewer.Mids()) == publishers*tracksEach }
		c.waitFor(5*time.Second, "all tracks", all)
		var firefox mediaSectionCounter
		small := c.JoinWith("paris", "plenary", "firefox", client.Options{
			Single: true, Chromium: true, SDK: livekit.ClientInfo_JS, Browser: "firefox", OnSignal: firefox.onSignal,
		})
		viewer.Resume()
		time.Sleep(5 * time.Second)
		viewer.Stays()
		firefox.mu.Lock()
		defer firefox.mu.Unlock()
		if n := len(small.Mids()); n != 112 || firefox.audio+firefox.video > 112 {
			t.Errorf("Firefox has %d tracks, and was asked for %d m-lines", n, firefox.audio+firefox.video)
		}
		seen.mu.Lock()
		defer seen.mu.Unlock()
		if !all() || seen.audio+seen.video > 620 || seen.asked > 3 {
			t.Errorf("%d tracks; %d requests for %d audio and %d video m-lines", len(viewer.Mids()), seen.asked, seen.audio, seen.video)
		}
	})
}
