package rtc

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// offerAndLoseAnswer sends an offer and discards the answer, like a client whose signalling connection drops in
// between.
func (d *duplexPair) offerAndLoseAnswer(o *webrtc.OfferOptions) {
	d.w.t.Helper()
	offer, err := d.pc.CreateOffer(o)
	d.w.check(err)
	d.w.check(d.pc.SetLocalDescription(offer))
	d.next++
	_, err = d.peer.SetOffer(offer.SDP, d.next)
	d.w.check(err)
}

// resume acts like a client that reconnects with an unanswered offer: it applies the previous answer to that offer, and
// restarts ICE.
func (d *duplexPair) resume() *webrtc.OfferOptions {
	d.w.t.Helper()
	d.w.check(d.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: d.text}))
	return &webrtc.OfferOptions{ICERestart: true}
}

// If a resuming client missed the answer that deactivated a section, the section is reported as inactive again before
// it carries another track. Otherwise the client would not notice the change.
func TestDuplexAnswerLost(t *testing.T) {
	for name, lost := range map[string]int{"one": 1, "two in a row": 2} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				d := w.duplex()
				defer d.pc.GracefulClose()
				d.subscribe("TR_A", relay.Video, webrtc.MimeTypeVP8)
				d.negotiate()
				w.wait("connected", func() bool { return d.last() == Connected })
				before := d.carried()
				answer := d.answering(nil)
				d.peer.Unsubscribe("TR_A")
				time.Sleep(time.Second)
				d.offerAndLoseAnswer(nil)
				d.subscribe("TR_B", relay.Video, webrtc.MimeTypeVP8)
				for range lost - 1 {
					d.offerAndLoseAnswer(d.resume())
				}
				d.answering(answer)
				d.exchange(d.resume())
				for mid, sid := range d.carried() {
					if was := before[mid]; was != "" && was != sid {
						t.Errorf("to the client section %s goes from %s to %s in one answer", mid, was, sid)
					}
				}
				d.settle("the other track", 1)
				d.subscribe("TR_C", relay.Video, webrtc.MimeTypeVP8)
				d.subscribe("TR_D", relay.Video, webrtc.MimeTypeVP8)
				d.settle("a track in each section", 3)
				for mid := range before {
					if d.carried()[mid] == "" {
						t.Errorf("section %s was given up and is not used again", mid)
					}
				}
			})
		})
	}
}

// A section request sent before the client resumed may have been lost, so it is repeated after a shorter timeout than
// usual.
func TestDuplexRequestLostWithTheSocket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.duplex()
		defer d.pc.GracefulClose()
		for _, sid := range []relay.TrackID{"TR_A", "TR_B", "TR_C"} {
			d.subscribe(sid, relay.Video, webrtc.MimeTypeVP8)
		}
		d.negotiate()
		w.wait("connected", func() bool { return d.last() == Connected })
		answer := d.answering(nil)
		d.subscribe("TR_D", relay.Video, webrtc.MimeTypeVP8)
		time.Sleep(time.Second)
		d.answering(answer)
		d.exchange(&webrtc.OfferOptions{ICERestart: true})
		time.Sleep(resumedRequestTimeout + 100*time.Millisecond)
		d.nego.Lock()
		defer d.nego.Unlock()
		if n := len(d.carried()); n != 4 {
			t.Errorf("%d tracks, want 4: asked %v", n, d.requests())
		}
	})
}

// After a takeover, a track continues in its section only if the client still has it.
func TestDroppedTrackIsNegotiatedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.duplex(func(o *Options) { o.Resumed = true })
		defer d.pc.GracefulClose()
		offer, err := d.pc.CreateOffer(nil)
		w.check(err)
		video := slices.DeleteFunc(sdp.Parse(offer.SDP).Sections, func(s *sdp.Section) bool { return s.Kind != "video" })
		former := "v=0\r\n"
		d.peer.Dropped([]string{"TR_dropped"})
		for i, sid := range []relay.TrackID{"TR_kept", "TR_dropped"} {
			former += fmt.Sprintf("m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:%s\r\na=sendonly\r\na=msid:PA_x|%s %[2]s\r\n", video[i].Mid, sid)
			d.subscribe(sid, relay.Video, webrtc.MimeTypeVP8)
		}
		w.check(d.peer.Resume(Former{Ours: former}))
		d.negotiate()
		locked(&d.nego, func() {
			if got, want := d.carried(), map[string]string{video[0].Mid: "TR_kept"}; !maps.Equal(got, want) {
				t.Errorf("the first answer carries %v, want %v", got, want)
			}
		})
		d.settle("both tracks", 2)
	})
}
