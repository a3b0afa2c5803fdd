package rtc

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
)

// viewer returns a connected client that subscribes to t. before may change the peer before it connects.
func (w *testEnv) viewer(t *track.Track, before func(*downlinkPair)) *downlinkPair {
	d := w.downlink()
	before(d)
	_, err := d.peer.Subscribe(Down{Sid: t.ID(), Stream: "PA_x|TR_A", Kind: t.Kind(), Mime: t.Mime(), MaxTemporal: 1}, t)
	w.check(err)
	time.Sleep(time.Second)
	return d
}

func TestPanicClosesOnePeer(t *testing.T) {
	at := func(step string) func(*downlinkPair) {
		return func(d *downlinkPair) {
			d.peer.options.Reached = func(_, reached string) {
				if reached == step {
					panic("bug")
				}
			}
		}
	}
	for name, inject := range map[string]func(*downlinkPair){
		"ICE callback":  at(StepICE),
		"DTLS callback": at(StepDTLS),
		"sink":          at(StepSent), // with the outbox locked
		"handler":       func(d *downlinkPair) { d.onOffer = func(string, uint32) { panic("bug") } },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, m := newTestEnv(t), fault.NewMonitor(slog.New(slog.DiscardHandler))
				defer w.close()
				w.engine.faults = m
				u := w.uplink()
				defer u.pc.GracefulClose()
				u.audio("mic")
				w.check(u.peer.Expect(Expect{Sid: "TR_A", Cid: "mic", Kind: relay.Audio, Mime: webrtc.MimeTypeOpus}))
				u.negotiate()
				w.wait("published", func() bool { return u.find("TR_A") != nil && u.last() == Connected })
				tr := u.find("TR_A").Track
				broken := w.viewer(tr, inject)
				defer broken.pc.GracefulClose()
				neighbour := w.viewer(tr, func(*downlinkPair) {})
				defer neighbour.pc.GracefulClose()

				feed := newPacketFeed(webrtc.MimeTypeOpus, 80)
				for range 10 {
					feed.push(tr)
					time.Sleep(20 * time.Millisecond)
				}
				w.wait("closed", func() bool { return broken.last() == Closed })
				if !errors.Is(broken.why, fault.ErrPanic) || m.Counts()["session"] != 1 {
					t.Errorf("closed with %v; panics %v", broken.why, m.Counts())
				}
				if _, got := neighbour.got("TR_A"); len(got) != 10 || neighbour.last() != Connected || u.last() != Connected {
					t.Errorf("the other subscriber is %v with %d packets; the publisher is %v", neighbour.last(), len(got), u.last())
				}
			})
		})
	}
}
