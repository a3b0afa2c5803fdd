package path

import (
	"testing"
	"time"

	"maille/relay/wire"
)

func TestSizer(t *testing.T) {
	var z sizer
	now := int64(time.Second)
	send := func(size int, arrives bool) {
		now += int64(10 * ms)
		z.noteSent(size, now)
		if arrives {
			z.noteArrived(size, now)
		} else {
			z.noteLost(size, now, now)
		}
	}
	for range 10 * blackholeLosses {
		send(wire.MaxDatagram, false)
	}
	if got := z.max(now); got != wire.MaxDatagram {
		t.Fatalf("%d bytes after an outage that small datagrams did not survive either", got)
	}
	for i := 0; i < blackholeLosses && z.index == 0; i++ {
		send(100, true)
		send(wire.MaxDatagram, false)
	}
	if got := z.max(now); got != datagramSizes[1] {
		t.Fatalf("%d bytes though only small ones arrive", got)
	}
	now += minSizeProbeInterval
	tries := 0
	for ; z.max(now) > datagramSizes[1]; tries++ {
		send(z.max(now), false)
	}
	if tries != SizeProbeCount || z.max(now+3*minSizeProbeInterval/2) != datagramSizes[1] {
		t.Errorf("%d tries, and again too soon", tries)
	}
	now += 2 * minSizeProbeInterval
	send(z.max(now), true)
	if got := z.max(now); got != wire.MaxDatagram {
		t.Errorf("%d bytes after a full one came through", got)
	}
}
