package rtc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"maille/relay"
)

func TestTrackIsMatchedOnlyToItsKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("cid")
		w.check(u.peer.Expect(Expect{Sid: "TR_VC1", Cid: "cid", Kind: relay.Video}))
		u.negotiate()
		synctest.Wait()
		if got := u.find("TR_VC1"); got != nil {
			t.Errorf("a camera was published as %s", got.Mime)
		}
	})
}

func TestSectionThatChangesItsKindEndsItsTrack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.video("cid", "")
		w.check(u.peer.Expect(Expect{Sid: "TR_VC1", Cid: "cid", Kind: relay.Video}))
		u.negotiate()
		w.wait("the camera", func() bool { return u.find("TR_VC1") != nil })
		offer := strings.NewReplacer("m=video", "m=audio", "VP8/90000", "opus/48000/2").Replace(u.pc.LocalDescription().SDP)
		_, err := u.peer.SetOffer(offer, 2)
		w.check(err)
		w.wait("the end of the camera", func() bool {
			u.mu.Lock()
			defer u.mu.Unlock()
			return slices.Equal(u.unpublished, []relay.TrackID{"TR_VC1"})
		})
	})
}
