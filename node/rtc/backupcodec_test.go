package rtc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

// A backup codec's track exists before the client sends it, and outlives its section. Demand for it is reported
// throughout, under its own track ID.
func TestBackupCodecOutlivesItsSection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		tr := track.New("TR_V:vp8", relay.Video, webrtc.MimeTypeVP8)
		defer tr.Close()
		into := u.peer.BackupCodec("TR_V", tr)
		wanted := func(want relay.LayerSet) {
			t.Helper()
			w.wait("the demand", func() bool {
				u.mu.Lock()
				defer u.mu.Unlock()
				got, ok := u.demands["TR_V:vp8"]
				return ok && got == want
			})
		}
		wanted(relay.NoLayers)
		k := &countingSink{}
		tap := tr.Attach(k, relay.AllLayers)
		wanted(relay.AllLayers)

		cam := u.video("backup", "")[0]
		w.check(u.peer.Expect(Expect{Sid: "TR_V", Cid: "backup", Kind: relay.Video, Mime: webrtc.MimeTypeVP8, Into: into}))
		u.negotiate()
		w.wait("published", func() bool { return u.find("TR_V") != nil })
		if got := u.find("TR_V"); got.Track != tr || got.Mime != webrtc.MimeTypeVP8 {
			t.Errorf("published %+v", got)
		}
		w.wait("connected", func() bool { return u.last() == Connected })
		stop := every(40*time.Millisecond, func() { cam.frame(true) })
		w.wait("packets", func() bool { return k.n.get() > 10 })
		stop()

		w.check(u.pc.RemoveTrack(cam.sender))
		u.negotiate()
		w.wait("unpublished", func() bool {
			u.mu.Lock()
			defer u.mu.Unlock()
			return len(u.unpublished) == 1 && u.unpublished[0] == "TR_V:vp8"
		})
		if k.closed.get() != 0 {
			t.Error("the track was closed with its section")
		}
		tap.Detach()
		tr.Close()
		wanted(relay.NoLayers)
	})
}

// countingSink counts the packets and Close calls that it receives.
type countingSink struct{ n, closed counter }

func (k *countingSink) Push(*relay.Packet) { k.n.add() }
func (k *countingSink) Clock(relay.Clock)  {}
func (k *countingSink) Close()             { k.closed.add() }

// downlinkOf is like downlink, for a client that decodes only one video codec.
func (w *testEnv) downlinkOf(mime string) *downlinkPair {
	w.t.Helper()
	return w.downlink(func(_ *webrtc.SettingEngine, m *webrtc.MediaEngine) {
		*m = webrtc.MediaEngine{}
		for _, c := range codecs {
			if c.mime != mime && c.mime != webrtc.MimeTypeOpus {
				continue
			}
			kind := webrtc.NewRTPCodecType(c.kind.String())
			for _, o := range c.offered() {
				clock := codec.Of(c.mime).ClockRate()
				w.check(m.RegisterCodec(webrtc.RTPCodecParameters{PayloadType: webrtc.PayloadType(o.PT), RTPCodecCapability: webrtc.RTPCodecCapability{
					MimeType: o.Mime, ClockRate: clock, Channels: uint16(strings.Count(o.Clock, "/2") * 2), SDPFmtpLine: o.Fmtp,
				}}, kind))
			}
		}
	})
}

// When a client rejects VP9, Down.Refused is called, and Recode sends VP8 in the same section.
func TestRecodeInTheSameSection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		d := w.downlinkOf(webrtc.MimeTypeVP8)
		defer d.pc.GracefulClose()
		vp9 := track.New("TR_V", relay.Video, webrtc.MimeTypeVP9)
		defer vp9.Close()
		cam := u.video("cam", "")[0]
		w.check(u.peer.Expect(Expect{Sid: "TR_B", Cid: "cam", Kind: relay.Video, Mime: webrtc.MimeTypeVP8}))
		u.negotiate()
		w.wait("published", func() bool { return u.find("TR_B") != nil })
		var refused counter
		_, err := d.peer.Subscribe(Down{
			Sid: "TR_V", Stream: "PA_x|TR_V", Kind: relay.Video, Mime: webrtc.MimeTypeVP9, MaxSpatial: 2, MaxTemporal: 3, Refused: refused.add,
		}, vp9)
		w.check(err)
		if err := d.peer.Recode("TR_V", webrtc.MimeTypeVP8, vp9); err == nil {
			t.Error("recoded before the client answered")
		}
		w.check(d.peer.Negotiate())
		w.wait("refused", func() bool { return refused.get() == 1 && d.last() == Connected })
		offers := len(d.offers)
		w.check(d.peer.Recode("TR_V", webrtc.MimeTypeVP8, u.find("TR_B").Track))
		stop := every(40*time.Millisecond, func() { cam.frame(true) })
		time.Sleep(4 * time.Second)
		stop()
		_, packets := d.got("TR_V")
		if len(packets) < 50 {
			t.Fatalf("%d packets", len(packets))
		}
		if n := len(d.offers); n != offers {
			t.Errorf("%d offers for it", n-offers)
		}
		if err := d.peer.Recode("TR_V", webrtc.MimeTypeH264, vp9); err == nil {
			t.Error("Recode accepted a codec that the client rejected")
		}
	})
}
