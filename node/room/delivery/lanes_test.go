package delivery

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

// Two senders overload a link. A third sender's packets are neither dropped nor queued behind theirs, and the other
// node releases each sender's packets in order.
func TestBulkSendersHaveTheirOwnLanes(t *testing.T) {
	var dropped atomic.Uint64
	from, to, out := NewLog(1), NewLog(3), NewOutbox(1, &dropped)
	random, now := rand.New(rand.NewPCG(1, 0)), start
	sent, released := make(map[string]uint32), make(map[string]uint32)
	var inFlight []*roompb.Parcel
	for range 2000 {
		now = now.Add(10 * time.Millisecond)
		sender, size := []string{"ann", "bob"}[random.IntN(2)], 15_000
		if random.IntN(20) == 0 {
			sender, size = "cleo", 100
		}
		sent[sender]++
		d := accept(from, sender, sent[sender], size, now)
		out.Push(d, from.LaneOf(d.Origin), now)
		for p := out.Next(now); p != nil; p = out.Next(now) {
			inFlight = append(inFlight, p)
		}
		left := slices.ContainsFunc(inFlight, func(p *roompb.Parcel) bool { return p.Data == d })
		if sender == "cleo" && (!left || out.sentBytes > parcelWindow/2) {
			t.Fatalf("chat waits behind %d bytes and %d unsent packets", out.sentBytes, out.Unsent())
		}
		if random.IntN(5) > 0 {
			continue
		}
		p := inFlight[0]
		for _, e := range to.Add(proto.CloneOf(p.Data), now) {
			if e.Sequence <= released[e.SenderSid] {
				t.Fatalf("packet %d of %s is out of order", e.Sequence, e.SenderSid)
			}
			released[e.SenderSid] = e.Sequence
		}
		if p.Data.SenderSid == "cleo" && released["cleo"] != p.Data.Sequence {
			t.Fatalf("chat message %d has arrived, but waits", p.Data.Sequence)
		}
		out.Ack(&roompb.ParcelAck{Run: 1, Number: p.Number}, now)
		inFlight = inFlight[1:]
	}
	starved := released["ann"] == 0 || released["bob"] == 0
	if dropped.Load() == 0 || out.bytes > maxQueuedBytes || to.sessions["cleo"].gaps > 0 || starved {
		t.Errorf("dropped %d packets, queued %d bytes, released %v", dropped.Load(), out.bytes, released)
	}
}
