package rtc

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"

	"maille/relay"
)

// uplinkTest is a client that publishes a microphone and a two-layer camera, and ignores NACKs.
type uplinkTest struct {
	mic          *clientStream
	camera       []*clientStream
	nacked, plis [2]atomic.Int64 // indexed by layer
	forwarded    [2]atomic.Int64
	remb         atomic.Int64 // bits per second
	reportedLost atomic.Int64 // by transport-cc
}

func (u *uplinkTest) Push(p *relay.Packet) { u.forwarded[p.Encoding].Add(1) }
func (*uplinkTest) Clock(relay.Clock)      {}
func (*uplinkTest) Close()                 {}

func runUplinkTest(t *testing.T, f func(*uplinkTest)) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		pair := w.uplink()
		defer pair.pc.GracefulClose()
		u := &uplinkTest{mic: pair.audio("mic"), camera: pair.video("cam", "q", "h")}
		w.check(pair.peer.Expect(Expect{Sid: "TR_A", Cid: "mic", Kind: relay.Audio}))
		w.check(pair.peer.Expect(Expect{Sid: "TR_V", Cid: "cam", Kind: relay.Video}))
		pair.negotiate()
		w.wait("connected", func() bool { return pair.last() == Connected })
		pair.find("TR_V").Track.Attach(u, relay.AllLayers)
		for layer := range u.camera {
			go u.read(layer)
		}
		u.send(50, 0)
		f(u)
	})
}

func (u *uplinkTest) read(layer int) {
	s := u.camera[layer]
	for {
		packets, _, err := s.sender.ReadSimulcastRTCP(s.rid)
		if err != nil {
			return
		}
		for _, p := range packets {
			switch p := p.(type) {
			case *rtcp.TransportLayerNack:
				u.nacked[layer].Add(1)
			case *rtcp.TransportLayerCC:
				u.reportedLost.Add(int64(p.PacketStatusCount) - int64(len(p.RecvDeltas)))
			case *rtcp.PictureLossIndication:
				u.plis[layer].Add(1)
				s.key.Store(true)
			case *rtcp.ReceiverEstimatedMaximumBitrate:
				u.remb.Store(int64(p.Bitrate))
			}
		}
	}
}

// send sends 20 ms frames. Each frame is delayed by growth more than the previous one, which simulates a growing queue.
func (u *uplinkTest) send(frames int, growth time.Duration) {
	for range frames {
		for _, s := range u.camera {
			s.frame(false)
		}
		u.mic.sendAudio()
		time.Sleep(20*time.Millisecond + growth)
	}
}

func TestUnrepairedLossRequestsKeyframe(t *testing.T) {
	runUplinkTest(t, func(u *uplinkTest) {
		u.camera[1].seq++
		u.send(150, 0)
		if low, high := u.plis[0].Load(), u.plis[1].Load(); low != 0 || high != 1 {
			t.Errorf("%d and %d keyframe requests, want one for the layer with the loss", low, high)
		}
	})
}

func TestCongestedUplinkRepairsOnlyLowestLayer(t *testing.T) {
	runUplinkTest(t, func(u *uplinkTest) {
		u.send(30, 10*time.Millisecond)
		for range shedGaps {
			u.send(1, 0)
			for _, s := range u.camera {
				s.seq++
			}
		}
		before := u.forwarded[1].Load()
		u.send(25, 0)
		if low, high := u.nacked[0].Load(), u.nacked[1].Load(); low == 0 || high != 0 || u.forwarded[1].Load() != before {
			t.Errorf("%d and %d NACKs; %d undecodable packets forwarded", low, high, u.forwarded[1].Load()-before)
		}
		u.send(30, -10*time.Millisecond)
		u.send(25, 0)
		if u.forwarded[1].Load() == before {
			t.Error("the upper layer does not return after the congestion")
		}
	})
}

func TestFeedbackOmitsLossOnlyAtOnsetOfCongestion(t *testing.T) {
	runUplinkTest(t, func(u *uplinkTest) {
		var seq uint16
		u.camera[0].transportSeq = &seq
		lose := func() (reported int64) {
			for range 10 {
				u.send(1, 0)
				seq++
			}
			u.send(10, 0)
			return u.reportedLost.Swap(0)
		}
		before := lose()
		u.send(30, 10*time.Millisecond)
		onset := lose()
		u.send(50, 0)
		lasting := lose()
		if before == 0 || onset != 0 || lasting == 0 {
			t.Errorf("losses reported: %d before the congestion, %d at its onset, %d later", before, onset, lasting)
		}
	})
}

func TestCongestedUplinkIsLimitedAndReleased(t *testing.T) {
	runUplinkTest(t, func(u *uplinkTest) {
		if got := u.remb.Load(); got != 0 {
			t.Errorf("REMB of %d bit/s on a clear path", got)
		}
		u.send(30, 10*time.Millisecond)
		u.send(25, 0)
		if got := u.remb.Load(); got == 0 || got > 100e3 {
			t.Errorf("REMB of %d bit/s on a congested path", got)
		}
		u.send(30, -10*time.Millisecond)
		u.send(550, 0)
		if got := u.remb.Load(); got < 0.99*rembUnlimited {
			t.Errorf("REMB of %d bit/s after the congestion", got)
		}
	})
}
