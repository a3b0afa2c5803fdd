package rtc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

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
