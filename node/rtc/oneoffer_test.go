package rtc

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"

	"maille/node/rtc/icelite"
	"maille/relay"
	"maille/relay/track"
)

// oneOffer is a client without data channels that offers only once, like a WHIP or WHEP client.
type oneOffer struct {
	*duplexPair
	rx       sync.Mutex // guards came
	received map[webrtc.RTPCodecType][]rtp.Packet
}

func (w *testEnv) oneOffer(change ...func(*webrtc.SettingEngine, *webrtc.MediaEngine)) *oneOffer {
	w.t.Helper()
	o := &oneOffer{duplexPair: &duplexPair{uplinkPair: &uplinkPair{recordingHandler: &recordingHandler{}, w: w, pc: w.browser(change...)}}, received: make(map[webrtc.RTPCodecType][]rtp.Packet)}
	var err error
	o.peer, err = w.engine.NewPeer(o.recordingHandler, Options{Role: Duplex, Name: "client", OneOffer: true})
	w.check(err)
	o.pc.OnTrack(func(tr *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for {
			p, _, err := tr.ReadRTP()
			if err != nil {
				return
			}
			o.rx.Lock()
			o.received[tr.Kind()] = append(o.received[tr.Kind()], *p)
			o.rx.Unlock()
		}
	})
	return o
}

func (o *oneOffer) seen() []rtp.Packet {
	o.rx.Lock()
	defer o.rx.Unlock()
	return slices.Clone(o.received[webrtc.RTPCodecTypeVideo])
}

// A player that offers only once receives successive tracks as one stream in the same section, even if the codec
// changes. Nothing is sent before the first track or between tracks.
func TestTracksSwitchWithoutRenegotiation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		o := w.oneOffer()
		defer o.pc.GracefulClose()
		o.sections(1, 1)
		o.negotiate()
		if strings.Contains(o.text, "a=inactive") || strings.Count(o.text, "a=sendonly") != 2 {
			t.Fatalf("the answer does not send in both sections:\n%s", o.text)
		}
		w.wait("connected", func() bool { return o.last() == Connected })
		time.Sleep(time.Second)

		for i, mime := range []string{webrtc.MimeTypeVP8, webrtc.MimeTypeVP8, webrtc.MimeTypeH264} {
			sid := relay.TrackID("TR_V" + string(rune('a'+i)))
			tr := o.subscribe(sid, relay.Video, mime)
			far, before := &camera{now: w.now, seq: uint16(1000 * i)}, len(o.seen())
			stop := every(20*time.Millisecond, func() { tr.Push(far.next()) })
			w.wait("packets of "+string(sid), func() bool { return len(o.seen()) > before+20 })
			stop()
			if i == 1 {
				tr.Close() // its publisher left
			} else {
				o.peer.Unsubscribe(sid)
			}
			time.Sleep(3 * time.Second)
		}
		got := o.seen()
		for i := 1; i < len(got); i++ {
			if a, b := got[i-1], got[i]; b.SSRC != a.SSRC || b.SequenceNumber != a.SequenceNumber+1 || int32(b.Timestamp-a.Timestamp) < 0 {
				t.Fatalf("packet %d: %v after %v", i, b.Header, a.Header)
			}
		}
		if a, b := got[0].PayloadType, got[len(got)-1].PayloadType; a == b {
			t.Errorf("VP8 and H264 both came as %d", a)
		}
		if _, err := o.peer.Subscribe(Down{Sid: "TR_A", Kind: relay.Audio, Mime: webrtc.MimeTypeOpus}, track.New("TR_A", relay.Audio, webrtc.MimeTypeOpus)); err != nil {
			t.Error(err)
		}
		if _, err := o.peer.Subscribe(Down{Sid: "TR_B", Kind: relay.Audio, Mime: webrtc.MimeTypeOpus}, track.New("TR_B", relay.Audio, webrtc.MimeTypeOpus)); err == nil {
			t.Error("two tracks have the client's only section of their kind")
		}
		if n := len(o.requests()); n > 0 {
			t.Errorf("the client was asked for %d offers", n)
		}
	})
}

// ffmpeg is the DTLS server, and sends no ICE checks once it is connected.
func TestPublisherLikeFFmpeg(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		o := w.oneOffer(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) { s.SetICETimeouts(time.Hour, 0, 0) })
		defer o.pc.GracefulClose()
		w.check(o.peer.Expect(Expect{Sid: "TR_M", Cid: "mic", Kind: relay.Audio, Mime: webrtc.MimeTypeOpus}))
		mic := o.audio("mic")
		offer, err := o.pc.CreateOffer(nil)
		w.check(err)
		w.check(o.pc.SetLocalDescription(offer))
		answer, err := o.peer.SetOffer(strings.ReplaceAll(offer.SDP, "a=setup:actpass", "a=setup:passive"), 1)
		w.check(err)
		if !strings.Contains(answer, "a=setup:active") {
			t.Errorf("the node is not the DTLS client:\n%s", answer)
		}
		w.check(o.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
		w.wait("connected", func() bool { return o.last() == Connected })

		stop := every(20*time.Millisecond, mic.sendAudio)
		time.Sleep(time.Minute)
		stop()
		if got := o.last(); got != Connected {
			t.Errorf("after a minute of audio: %v", got)
		}
		if n := o.find("TR_M").Track.Stats().Encodings[0].Packets; n < 2900 {
			t.Errorf("%d packets in a minute", n)
		}
		w.router.AddChunkFilter(func(vnet.Chunk) bool { return false })
		time.Sleep(icelite.DisconnectedTimeout + icelite.FailedTimeout + time.Second)
		if got := o.last(); got != Failed {
			t.Errorf("long after the last packet: %v", got)
		}
	})
}
