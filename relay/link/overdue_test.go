package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

// Both ends of a link with a stream suspect a silent peer after the same time, wherever the failure falls between two
// regular probes.
func TestLinkWithStreamsIsWatched(t *testing.T) {
	const delay = 4 * ms
	for phase := time.Duration(0); phase < probeInterval; phase += probeInterval / 4 {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, conditions{Delay: delay})
			defer p.stop()
			sender, receiver := p.sessions(t)
			origin, here := p.track("TR_a", relay.Audio)
			defer origin.Close()
			defer here.Close()
			receiver.Pull(TrackRef{Room: "r", ID: "TR_a"}, here)
			settle(time.Second + phase)
			p.both(p.a.host, p.b.host, cut)
			settle(delay + quietProbeInterval + overdueTimeout + 5*ms)
			if !sender.Overdue() || !receiver.Overdue() {
				t.Errorf("cut at phase %v: overdue at the sender %t, at the receiver %t",
					phase, sender.Overdue(), receiver.Overdue())
			}
		})
	}
}
