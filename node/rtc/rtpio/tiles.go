package rtpio

import (
	"cmp"
	"slices"

	"maille/relay/track"
)

// tiles orders the small video of a turn by size. Most of its frames are one packet, and a pass through the network stack
// costs more than everything else that such a packet needs. A message to the kernel can end with one shorter datagram, so
// in descending order, any two successive packets to a client share a pass.
type tiles struct {
	packets []tilePacket
	first   map[*track.Track]tileRank
}

type tilePacket struct {
	track.Delivery
	tileRank
}

// tileRank describes a track's first packet of the turn. The others follow that one, and so keep their order.
type tileRank struct{ size, position int }

func (t *tiles) add(d track.Delivery) {
	if t.first == nil {
		t.first = make(map[*track.Track]tileRank)
	}
	rank, ok := t.first[d.Track()]
	if !ok {
		rank = tileRank{d.Size(), len(t.packets)}
		t.first[d.Track()] = rank
	}
	t.packets = append(t.packets, tilePacket{d, rank})
}

func (t *tiles) moveTo(b *backlog) {
	slices.SortStableFunc(t.packets, func(p, q tilePacket) int { return cmp.Or(q.size-p.size, p.position-q.position) })
	for _, p := range t.packets {
		b.queue.Push(p.Delivery)
	}
	clear(t.packets)
	clear(t.first)
	t.packets = t.packets[:0]
}
