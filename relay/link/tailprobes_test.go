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
		for wait := b.sendTailProbe(now); wait != idleWait; wait = b.sendTailProbe(now) {
			now += int64(wait)
		}
		if len(b.out.next) != 3 || wire.TypeOf(b.out.next[2]) != wire.TypeTails {
			t.Fatalf("%d datagrams, want a bundle and two probes", len(b.out.next))
		}
		if frame == 0 {
			to.receive(b.out.next[0], now, now, true)
		}
		to.wakeup = make(chan struct{}, 1)
		to.receive(b.out.next[2], now, now, true)
		b.out.next = nil
		now += int64(5 * ms)
		to.repairs.requestDue(now)
		if asks, woken := to.counters.asks.Load(), len(to.wakeup) > 0; asks != uint64(frame) || woken != (frame > 0) {
			t.Fatalf("after frame %d: %d packets requested, woken %t", frame, asks, woken)
		}
	}
}

func TestNoTailProbesWithoutParity(t *testing.T) {
	b := &bundler{s: bareSession(t)}
	if b.noteTail(&wire.Frame{Marker: true}); b.sendTailProbe(0) != idleWait {
		t.Error("a probe is scheduled")
	}
}
