package rtc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
)

func TestPublish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		mic, cam := u.audio("mic-cid"), u.video("cam-cid", "q", "h", "f")
		w.check(u.peer.Expect(Expect{Sid: "TR_VC1", Cid: "cam-cid", Kind: relay.Video}))
		u.negotiate()
		w.wait("camera published before media", func() bool { return u.find("TR_VC1") != nil })
		if u.find("TR_AM1") != nil {
			t.Fatal("microphone published without its AddTrack")
		}
		w.check(u.peer.Expect(Expect{Sid: "TR_AM1", Cid: "mic-cid", Kind: relay.Audio}))
		w.wait("parked microphone published", func() bool { return u.find("TR_AM1") != nil })
		w.wait("connected", func() bool { return u.last() == Connected })

		c := u.find("TR_VC1")
		if c.Encodings != 3 || c.Mime != webrtc.MimeTypeVP8 || c.SdpCid != "cam-cid" {
			t.Errorf("published %+v", c)
		}
		if mids := u.peer.Mids(); mids[c.Mid] != "TR_VC1" || len(mids) != 2 {
			t.Errorf("mids %v", mids)
		}
		stop := every(20*time.Millisecond, func() {
			mic.sendAudio()
			for _, s := range cam {
				s.frame(s.pic%50 == 0)
			}
		})
		time.Sleep(3 * time.Second)
		stop()
		stats := c.Track.Stats()
		for i, e := range stats.Encodings {
			if e.Packets < 140 || e.Lost != 0 {
				t.Errorf("encoding %d: %+v", i, e)
			}
		}
		if n := u.find("TR_AM1").Track.Stats().Encodings[0].Packets; n < 140 {
			t.Errorf("audio packets %d", n)
		}
		for i := range uint8(3) {
			if _, ok := c.Track.LastClock(i); !ok {
				t.Errorf("no clock pair of encoding %d", i)
			}
		}

		// Removing the camera's m-line unpublishes the camera, but not the microphone.
		w.check(u.pc.RemoveTrack(cam[0].sender))
		u.negotiate()
		w.wait("camera unpublished", func() bool {
			u.mu.Lock()
			defer u.mu.Unlock()
			return len(u.unpublished) == 1 && u.unpublished[0] == "TR_VC1"
		})
	})
}

func TestAnswerCodecsAndOpusParameters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("a")
		u.audio("b")
		u.video("v", "")
		w.check(u.peer.Expect(Expect{Sid: "TR_A1", Cid: "a", Kind: relay.Audio}))
		w.check(u.peer.Expect(Expect{Sid: "TR_A2", Cid: "b", Kind: relay.Audio, Stereo: true, NoDTX: true}))
		w.check(u.peer.Expect(Expect{Sid: "TR_V1", Cid: "v", Kind: relay.Video, Mime: webrtc.MimeTypeH264}))
		offer, err := u.pc.CreateOffer(nil)
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		answer, err := u.peer.SetOffer(offer.SDP, 1)
		w.check(err)
		time.Sleep(time.Millisecond)
		for _, want := range []string{
			"minptime=10;useinbandfec=1;usedtx=1\r\n",
			"minptime=10;useinbandfec=1;stereo=1;maxaveragebitrate=510000\r\n", "a=ice-lite", "typ host", "a=setup:passive",
		} {
			if !strings.Contains(answer, want) {
				t.Errorf("answer lacks %q", want)
			}
		}
		// The client's first codec is used only if AddTrack names none. Here AddTrack names H264, so H264 must be
		// chosen.
		if got := u.find("TR_V1"); got == nil || got.Mime != webrtc.MimeTypeH264 {
			t.Errorf("video published as %+v", got)
		}
		var mimes []string
		for _, s := range sdp.Parse(answer).Sections[:3] {
			mimes = append(mimes, s.Codecs()[0].Mime)
		}
		if want := []string{webrtc.MimeTypeOpus, webrtc.MimeTypeOpus, webrtc.MimeTypeH264}; !slices.Equal(mimes, want) {
			t.Errorf("in use are %v, want %v", mimes, want)
		}
	})
}

// A client may reuse the section and SSRC of a track that the node unpublished for a new track.
func TestNewTrackReusesStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		mic := u.audio("first")
		w.check(u.peer.Expect(Expect{Sid: "TR_A1", Cid: "first", Kind: relay.Audio}))
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		defer every(20*time.Millisecond, func() { mic.sendAudio() })()
		time.Sleep(time.Second)
		u.peer.Unpublish("TR_A1")
		time.Sleep(time.Second)
		next := &rawTrack{kind: webrtc.RTPCodecTypeAudio, mime: webrtc.MimeTypeOpus, id: "second"}
		w.check(mic.sender.ReplaceTrack(next))
		w.check(u.peer.Expect(Expect{Sid: "TR_A2", Cid: "second", Kind: relay.Audio}))
		u.negotiate()
		time.Sleep(time.Second)
		second := u.find("TR_A2")
		if second == nil {
			t.Fatal("the second track was not published")
		}
		if n := second.Track.Stats().Encodings[0].Packets; n < 40 {
			t.Errorf("%d packets of the second track in 1 s", n)
		}
	})
}

// Browsers only send the rid of a simulcast stream until they receive a report for it.
func TestNewTrackReusesSimulcastStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		cam := u.video("first", "q", "h")
		w.check(u.peer.Expect(Expect{Sid: "TR_V1", Cid: "first", Kind: relay.Video}))
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		defer every(20*time.Millisecond, func() {
			for _, s := range cam {
				s.frame(true)
			}
		})()
		time.Sleep(time.Second)
		for _, s := range cam {
			s.omitIDs.Store(true)
		}
		u.peer.Unpublish("TR_V1")
		time.Sleep(time.Second)
		w.check(u.peer.Expect(Expect{Sid: "TR_V2", Cid: "second", Kind: relay.Video}))
		offer := strings.ReplaceAll(u.pc.LocalDescription().SDP, "first", "second")
		u.next++
		_, err := u.peer.SetOffer(offer, u.next)
		w.check(err)
		time.Sleep(time.Second)
		second := u.find("TR_V2")
		if second == nil {
			t.Fatal("the second track was not published")
		}
		stats := second.Track.Stats()
		for i := range cam {
			if n := stats.Encodings[i].Packets; n < 40 {
				t.Errorf("%d packets of encoding %d in 1 s", n, i)
			}
		}
	})
}

// A client that publishes the same screen share twice concurrently keeps one publication but both sections. A camera
// that it publishes next must get its own section.
func TestAbandonedSectionStaysUnused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		screen, twin := u.video("screen", "")[0], u.video("screen", "")[0]
		w.check(u.peer.Expect(Expect{Sid: "TR_VS", Cid: "screen", Kind: relay.Video}))
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		defer every(20*time.Millisecond, func() { screen.frame(true); twin.frame(true) })()
		time.Sleep(time.Second)
		w.check(u.peer.Expect(Expect{Sid: "TR_VC", Cid: "camera", Kind: relay.Video}))
		time.Sleep(time.Second)
		if c := u.find("TR_VC"); c != nil {
			t.Fatalf("the camera is published before it is offered, in section %s", c.Mid)
		}
		camera := u.video("camera", "")[0]
		u.negotiate()
		defer every(20*time.Millisecond, func() { camera.frame(true) })()
		time.Sleep(time.Second)
		for sid, mid := range map[relay.TrackID]string{"TR_VS": screen.mid(), "TR_VC": camera.mid()} {
			p := u.find(sid)
			if p == nil || p.Mid != mid {
				t.Fatalf("%s is published as %+v, want section %s", sid, p, mid)
			}
			if n := p.Track.Stats().Encodings[0].Packets; n < 40 || n > 160 {
				t.Errorf("%d packets of %s", n, sid)
			}
		}
		// The abandoned track can later be published by itself.
		w.check(u.pc.RemoveTrack(screen.sender))
		u.negotiate()
		w.check(u.peer.Expect(Expect{Sid: "TR_VS2", Cid: "screen", Kind: relay.Video}))
		time.Sleep(time.Second)
		if p := u.find("TR_VS2"); p == nil || p.Mid != twin.mid() || p.Track.Stats().Encodings[0].Packets < 40 {
			t.Errorf("the screen is published again as %+v", p)
		}
	})
}
