package rtc

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// A section without a supported codec is rejected without affecting other sections, even if it is the first of its
// kind. Its track is unpublished and is not matched to another track's section.
func TestSectionWithoutCodecIsRejectedAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		studio := webrtc.RTPCodecParameters{PayloadType: 120, RTPCodecCapability: webrtc.RTPCodecCapability{MimeType: "audio/L16", ClockRate: 48000, Channels: 2}}
		u := w.uplink(func(_ *webrtc.SettingEngine, m *webrtc.MediaEngine) {
			w.check(m.RegisterCodec(studio, webrtc.RTPCodecTypeAudio))
		})
		defer u.pc.GracefulClose()
		u.audio("studio")
		u.audio("mic")
		section := u.pc.GetTransceivers()[0]
		w.check(section.SetCodecPreferences([]webrtc.RTPCodecParameters{studio}))
		w.check(u.peer.Expect(Expect{Sid: "TR_STUDIO", Cid: "studio", Kind: relay.Audio, Mime: MimeRED}))
		offer, err := u.pc.CreateOffer(nil)
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		answer, err := u.peer.SetOffer(offer.SDP, 1)
		w.check(err)
		w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
		var ports, mids []string
		for _, s := range sdp.Parse(answer).Sections {
			ports, mids = append(ports, s.Port), append(mids, s.Mid)
		}
		if !slices.Equal(ports, []string{"0", "9", "9"}) || !slices.Equal(mids, []string{"0", "1", "2"}) {
			t.Errorf("ports %v of sections %v in\n%s", ports, mids, answer)
		}
		w.wait("the end of the track", func() bool {
			u.mu.Lock()
			defer u.mu.Unlock()
			return slices.Equal(u.unpublished, []relay.TrackID{"TR_STUDIO"})
		})
		w.check(u.peer.Expect(Expect{Sid: "TR_MIC", Cid: "mic", Kind: relay.Audio}))
		w.wait("the microphone", func() bool { return u.find("TR_MIC") != nil })
		if mic := u.find("TR_MIC"); mic.Mid != "1" || mic.Mime != webrtc.MimeTypeOpus || u.find("TR_STUDIO") != nil {
			t.Errorf("published %+v", u.published)
		}
	})
}
