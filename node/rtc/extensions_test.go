package rtc

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/relay"
)

// Firefox offers fewer header extensions for audio. Simulcast streams in an earlier video section must still be
// identified by the video section's extensions.
func TestAudioAfterSimulcastVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		cam, mic := u.video("cam-cid", "q", "h"), u.audio("mic-cid")
		w.check(u.peer.Expect(Expect{Sid: "TR_VC1", Cid: "cam-cid", Kind: relay.Video}))
		w.check(u.peer.Expect(Expect{Sid: "TR_AM1", Cid: "mic-cid", Kind: relay.Audio}))
		offer, err := u.pc.CreateOffer(nil)
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		answer, err := u.peer.SetOffer(asFirefoxOffers(offer.SDP), 1)
		w.check(err)
		if !strings.Contains(answer, "a=extmap-allow-mixed") {
			t.Error("the client may send no header extensions of more than 16 bytes")
		}
		w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
		w.wait("connected", func() bool { return u.last() == Connected })
		stop := every(20*time.Millisecond, func() {
			mic.sendAudio()
			for _, s := range cam {
				s.frame(s.pic%50 == 0)
			}
		})
		time.Sleep(time.Second)
		stop()
		stats := u.find("TR_VC1").Track.Stats()
		for i := range cam {
			if e := stats.Encodings[i]; e.Packets < 40 {
				t.Errorf("encoding %d: %+v", i, e)
			}
		}
		if n := u.find("TR_AM1").Track.Stats().Encodings[0].Packets; n < 40 {
			t.Errorf("audio packets %d", n)
		}
	})
}

// asFirefoxOffers removes header extensions that only video needs from the audio sections.
func asFirefoxOffers(sdp string) string {
	var out strings.Builder
	audio := false
	for line := range strings.Lines(sdp) {
		if strings.HasPrefix(line, "m=") {
			audio = strings.HasPrefix(line, "m=audio")
		}
		if !audio || !strings.Contains(line, uriRid) && !strings.Contains(line, uriRepairedRid) && !strings.Contains(line, uriTransportCC) {
			out.WriteString(line)
		}
	}
	return out.String()
}
