package link

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay/udp"
)

// newTestSender returns a sender with a fixed key that passes its messages to write.
func newTestSender(t *testing.T, write func([]udp.Message)) *directSender {
	s := new(Session)
	s.ctx, s.cancel = context.WithCancelCause(t.Context())
	s.initUnits(nil)
	s.direct = &direct{s: s, write: write}
	s.direct.to.Store(new(netip.AddrPort))
	w := &directSender{s: s, out: s.direct.sealer(new(tls.ConnectionState), directBatch)}
	w.out.keys.epochs[0].aead = newGCM(make([]byte, 16))
	t.Cleanup(func() {
		w.stop()
		s.wg.Wait()
	})
	return w
}

func (w *directSender) batch(datagrams int) {
	for range datagrams {
		w.add(newDatagram()[:100])
	}
	w.flush()
}

func TestLargeBatchesAreSentConcurrentlyAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const writeTime = time.Millisecond
		var numbers []uint32
		w := newTestSender(t, func(ms []udp.Message) {
			time.Sleep(writeTime)
			for _, m := range ms {
				for datagram := range slices.Chunk(m.B, m.Size) {
					numbers = append(numbers, binary.BigEndian.Uint32(datagram[7:]))
				}
			}
		})
		total := 0
		for _, c := range []struct{ datagrams, writesAwaited int }{
			{minHandOver - 1, 1}, {minHandOver, 0}, {1, 2}, {2*directBatch + minHandOver, 2}, {minHandOver, 1},
		} {
			start := time.Now()
			w.batch(c.datagrams)
			if got := int(time.Since(start) / writeTime); got != c.writesAwaited {
				t.Errorf("with %d datagrams, the bundler waited for %d writes, want %d", c.datagrams, got, c.writesAwaited)
			}
			total += c.datagrams
		}
		w.wait()
		if len(numbers) != total || !slices.IsSorted(numbers) {
			t.Errorf("sent %v, want 1 to %d", numbers, total)
		}
	})
}

func TestDirectSenderAllocatesNothing(t *testing.T) {
	w := newTestSender(t, func([]udp.Message) {})
	for range 3 {
		w.batch(2 * directBatch)
	}
	if n := testing.AllocsPerRun(100, func() { w.batch(directBatch + 1) }); n != 0 && !raceEnabled {
		t.Errorf("%v allocations per batch", n)
	}
}
