package link

import (
	"testing"

	"maille/relay"
	"maille/relay/wire"
)

// Of three frames, only the first arrives. The first probe for each frame is lost too.
func TestLostTailIsRequestedBeforeTheNextFrame(t *testing.T) {
	from, to, o, _ := bareParityLink(t)
	to.liveness.smoothedResponse.Store(int64(180 * ms))
	b, now := &bundler{s: from}, relay.Now()
	for frame := range uint16(3) {
		p := fill(frame-1, 100)
		p.Marker = true
		from.queue.push(entry{p: p, out: o, at: now})
		b.step(now)
		via := from.lanes.control
		for wait := via.sendTailProbe(now); wait != idleWait; wait = via.sendTailProbe(now) {
			now += int64(wait)
		}
		sent := via.sent()
		if len(sent) != 3 || wire.TypeOf(sent[2]) != wire.TypeTails {
			t.Fatalf("%d datagrams, want a bundle and two probes", len(sent))
		}
		if frame == 0 {
			to.lanes.control.receive(sent[0], now, now)
		}
		to.wakeup = make(chan struct{}, 1)
		to.lanes.control.receive(sent[2], now, now)
		now += int64(5 * ms)
		to.repairs.requestDue(now)
		if asks, woken := to.counters.asks.Load(), len(to.wakeup) > 0; asks != uint64(frame) || woken != (frame > 0) {
			t.Fatalf("after frame %d: %d packets requested, woken %t", frame, asks, woken)
		}
	}
}

func TestNoTailProbesWithoutParity(t *testing.T) {
	l := bareSession(t).lanes.control
	l.noteTail(&wire.Frame{Marker: true}, 0)
	if l.sendTailProbe(0) != idleWait {
		t.Error("a probe is scheduled")
	}
}
