package rtc

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/relay"
)

// awaitingClient is a Duplex client with Options.AwaitAnswer that records the packets it receives.
type awaitingClient struct {
	*duplexPair
	mu       sync.Mutex // guards all below
	received map[string][]rtp.Packet
}

func (w *testEnv) awaitingClient() *awaitingClient {
	w.t.Helper()
	h := &awaitingClient{duplexPair: w.duplex(func(o *Options) { o.AwaitAnswer = true }), received: make(map[string][]rtp.Packet)}
	h.pc.OnTrack(func(tr *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for {
			p, _, err := tr.ReadRTP()
			if err != nil {
				return
			}
			h.mu.Lock()
			h.received[tr.ID()] = append(h.received[tr.ID()], *p)
			h.mu.Unlock()
		}
	})
	return h
}

func (h *awaitingClient) got(sid string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.received[sid])
}

// sent returns how many packets of a track the node sent, whether or not the client received them.
func (h *awaitingClient) sent(sid relay.TrackID) uint64 {
	h.peer.mu.Lock()
	s := h.peer.down.subs[sid]
	h.peer.mu.Unlock()
	return s.sent.Load() + s.resent.Load()
}

// Nothing is sent in a new section until the answer has been sent and the client has had time to apply it. The track
// then starts with a keyframe. Existing tracks keep flowing, and tracks in the first answer are not delayed.
func TestMediaWaitsForAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		h := w.awaitingClient()
		defer h.pc.GracefulClose()
		first := h.subscribe("TR_A", relay.Video, webrtc.MimeTypeVP8)
		h.subscribe("TR_idle", relay.Video, webrtc.MimeTypeVP8)
		h.negotiate()
		w.wait("connected", func() bool { return h.last() == Connected })
		far := &camera{now: w.now}
		stop := every(10*time.Millisecond, func() { first.Push(far.next()) })
		defer stop()
		w.wait("the first track", func() bool { return h.got("TR_A") > 20 })

		second := h.subscribe("TR_B", relay.Video, webrtc.MimeTypeVP8)
		near := &camera{now: w.now}
		stopNear := every(10*time.Millisecond, func() {
			if near.n == 60 {
				near = &camera{now: w.now, seq: near.seq} // restart with a keyframe
			}
			second.Push(near.next())
		})
		defer stopNear()
		w.wait("its section", func() bool { h.nego.Lock(); defer h.nego.Unlock(); return len(h.carried()) == 3 })
		before := h.got("TR_A")
		silent := func(when string, d time.Duration) {
			t.Helper()
			if time.Sleep(d); h.sent("TR_B") > 0 {
				t.Fatalf("%s: %d packets", when, h.sent("TR_B"))
			}
		}
		silent("answer not sent", answerTime*2)
		h.peer.AnswerSent(h.peer.Exchanges() - 1)
		silent("previous answer sent", answerTime*2)
		h.peer.AnswerSent(h.peer.Exchanges())
		silent("answer sent", answerTime/2)
		h.peer.SignallingLost()
		silent("signalling lost", answerTime*2)
		h.peer.AnswerSent(h.peer.Exchanges())
		silent("answer resent", answerTime-time.Millisecond)
		w.wait("the second track", func() bool { return h.got("TR_B") > 20 })

		h.mu.Lock()
		defer h.mu.Unlock()
		if p := h.received["TR_B"][0].Payload; len(p) < 7 || p[0] != 0x90 || p[6] != 0 {
			t.Errorf("it begins with % x, want a keyframe's first packet", p)
		}
		if len(h.received["TR_A"]) <= before {
			t.Error("the first track stalled")
		}
	})
}

// Bandwidth probes send no padding in a section that the client may not know about yet.
func TestPaddingWaitsForAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		h := w.awaitingClient()
		defer h.pc.GracefulClose()
		h.negotiate()
		w.wait("connected", func() bool { return h.last() == Connected })
		h.subscribe("TR_B", relay.Video, webrtc.MimeTypeVP8)
		w.wait("its section", func() bool { h.nego.Lock(); defer h.nego.Unlock(); return len(h.carried()) == 1 })
		time.Sleep(time.Second)
		if s, later := h.peer.path.padder(w.now()); s != nil || !later {
			t.Errorf("padding %t, later %t, for a section whose answer was not sent", s != nil, later)
		}
		h.peer.AnswerSent(h.peer.Exchanges())
		time.Sleep(answerTime)
		if s, _ := h.peer.path.padder(w.now()); s == nil {
			t.Error("no padding for a section that the client knows")
		}
	})
}

// With one active section, no timeout is safe: media waits for the offer that follows the answer.
func TestMediaWaitsForNextOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		h := w.awaitingClient()
		defer h.pc.GracefulClose()
		h.subscribe("TR_A", relay.Video, webrtc.MimeTypeVP8)
		h.negotiate()
		w.wait("connected", func() bool { return h.last() == Connected })
		obey := h.answering(func(uint32, uint32) {})
		second := h.subscribe("TR_B", relay.Video, webrtc.MimeTypeVP8)
		source := &camera{now: w.now}
		defer every(10*time.Millisecond, func() {
			if source.n == 60 {
				source = &camera{now: w.now, seq: source.seq} // restart with a keyframe
			}
			second.Push(source.next())
		})()
		for _, restart := range []bool{false, true} {
			h.exchange(&webrtc.OfferOptions{ICERestart: restart})
			h.peer.AnswerSent(h.peer.Exchanges())
			if time.Sleep(4 * answerTime); h.sent("TR_B") > 0 {
				t.Fatalf("%d packets after an answer (ICE restart: %t)", h.sent("TR_B"), restart)
			}
		}
		h.answering(obey)
		w.wait("the second track", func() bool { return h.got("TR_B") > 20 })
		exchanges := h.peer.Exchanges()
		if time.Sleep(2 * requestTimeout); h.peer.Exchanges() != exchanges {
			t.Error("the node keeps asking for offers")
		}
	})
}
