package delivery

import (
	"encoding/binary"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	roompb "maille/proto/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func numbered(n int, size int) *roompb.Data {
	b := make([]byte, 4+size)
	binary.BigEndian.PutUint32(b, uint32(n))
	return &roompb.Data{Packet: b, Reliable: true}
}

// Every packet that the sender did not drop arrives exactly once and in order, even if routes repeatedly fail and lose
// their in-flight packets.
func TestParcelsArriveInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := time.Unix(1e9, 0)
		var dropped atomic.Uint64
		out := NewOutbox(1, &dropped)
		var in Inbox
		var inFlight []*roompb.Parcel // parcels in flight on the current route
		pushed, last := 0, -1
		var missed uint64
		send := func() {
			for p := out.Next(time.Time{}); p != nil; p = out.Next(time.Time{}) {
				inFlight = append(inFlight, proto.Clone(p).(*roompb.Parcel))
			}
		}
		receive := func(p *roompb.Parcel) {
			if !in.Take(p, len(p.Data.Packet)) {
				return
			}
			n := int(binary.BigEndian.Uint32(p.Data.Packet))
			if n <= last {
				t.Fatalf("%d after %d", n, last)
			}
			missed += uint64(n - last - 1)
			last = n
		}
		for range rapid.IntRange(1, 300).Draw(t, "steps") {
			switch rapid.IntRange(0, 5).Draw(t, "what") {
			case 0, 1:
				for range rapid.IntRange(1, 40).Draw(t, "packets") {
					out.Push(numbered(pushed, rapid.SampledFrom([]int{0, 1000, 60000}).Draw(t, "size")), 0, now)
					pushed++
				}
				send()
			case 2:
				for n := rapid.IntRange(0, len(inFlight)).Draw(t, "arrive"); n > 0; n-- {
					receive(inFlight[0])
					inFlight = inFlight[1:]
				}
			case 3:
				if a := in.Ack(); a != nil && rapid.Bool().Draw(t, "the ack comes") {
					out.Ack(a, now)
					send()
				}
			case 4: // route change; parcels on the old route may still arrive late
				late := inFlight
				inFlight = nil
				out.Rewind()
				send()
				if rapid.Bool().Draw(t, "late") {
					for _, p := range late {
						receive(p)
					}
				}
			case 5:
				now = now.Add(rapid.SampledFrom([]time.Duration{time.Second, 20 * time.Second}).Draw(t, "passes"))
				out.Expire(now)
				send()
			}
			if out.bytes > maxQueuedBytes || out.count > maxQueuedParcels || out.sent > parcelsInFlight {
				t.Fatalf("%d bytes, %d parcels, %d in flight", out.bytes, out.count, out.sent)
			}
		}
		out.Rewind()
		inFlight = nil
		for out.count > 0 {
			send()
			for _, p := range inFlight {
				receive(p)
			}
			inFlight = nil
			a := in.Ack()
			if a == nil {
				t.Fatalf("%d parcels are queued but none were received", out.count)
			}
			out.Ack(a, now)
		}
		missed += uint64(pushed - 1 - last)
		if missed > dropped.Load() {
			t.Fatalf("%d missed of %d, %d given up", missed, pushed, dropped.Load())
		}
	})
}

func TestInboxRejectsStaleParcels(t *testing.T) {
	var in Inbox
	take := func(run, number, oldest uint64) bool {
		return in.Take(&roompb.Parcel{Run: run, Number: number, Oldest: oldest, Data: numbered(0, 0)}, 1)
	}
	for i, tt := range []struct {
		run, number, oldest uint64
		want                bool
	}{
		{5, 3, 3, true},  // the receiver started after the first two parcels
		{5, 3, 3, false}, // duplicate
		{5, 5, 3, false}, // parcel 4 is still missing
		{5, 4, 3, true},
		{5, 9, 9, true}, // the sender dropped parcels 5 to 8
		{6, 1, 1, true}, // the sender reopened the room
	} {
		if got := take(tt.run, tt.number, tt.oldest); got != tt.want {
			t.Errorf("step %d: %v", i, got)
		}
	}
}
