package path

import (
	"time"

	"maille/relay/wire"
)

const (
	// maxReordering limits the measurement, because a link waits for that long before it repairs a loss.
	maxReordering = int64(120 * time.Millisecond)
	// Reordering is measured over reorderSlots of reorderSlot each, the last of which is still filling.
	reorderSlot  = int64(time.Second)
	reorderSlots = 4
)

// reordering measures by how many nanoseconds datagrams have recently overtaken each other.
type reordering struct {
	slots [reorderSlots]struct{ number, longest int64 }
}

func (r *reordering) note(extent, now int64) {
	number := now / reorderSlot
	slot := &r.slots[uint64(number)%reorderSlots]
	if slot.number != number {
		slot.number, slot.longest = number, 0
	}
	slot.longest = max(slot.longest, min(extent, maxReordering))
}

// extent returns the longest recent reordering, and the longest that has occurred in every complete slot. A change to
// a shorter route only raises the former.
func (r *reordering) extent(now int64) (longest, sustained int64) {
	sustained = maxReordering
	for age := range int64(reorderSlots) {
		number := now/reorderSlot - age
		slot := r.slots[uint64(number)%reorderSlots]
		if slot.number != number {
			slot.longest = 0
		}
		longest = max(longest, slot.longest)
		if age > 0 {
			sustained = min(sustained, slot.longest)
		}
	}
	return longest, sustained
}

// NoteOvertaken measures a datagram that has arrived after a later one of the same connection.
func (a *Arrivals) NoteOvertaken(seq uint16, at int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if next := a.ring[int(seq+1)%len(a.ring)]; next.got && next.seq == seq+1 {
		a.reordering.note(int64(int32(ticks(at)-next.at))*wire.Tick, at)
	}
}

// RepairWait returns for how many nanoseconds a missing datagram may still be on its way.
func (a *Arrivals) RepairWait(now int64) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.repairWait(now)
}

func (a *Arrivals) repairWait(now int64) int64 {
	longest, _ := a.reordering.extent(now)
	return longest * 9 / 8
}

// Reordering returns by how much the path keeps reordering the datagrams that arrive.
func (a *Arrivals) Reordering(now int64) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	_, sustained := a.reordering.extent(now)
	return time.Duration(sustained)
}

// compareOrder measures the difference between the delays of a datagram and the next one, if that has overtaken it.
// Every reordering has such a pair. Lanes also overtake each other inside the sender,
// which says nothing about the path.
func (g *Sent) compareOrder(number uint64, now int64) {
	if number < g.log.oldest() || number+1 >= g.log.next {
		return
	}
	d, next := g.log.at(number), g.log.at(number+1)
	if d.state == arrived && next.state == arrived && d.lane == next.lane && d.at+d.delay > next.at+next.delay {
		g.reordering.note(d.delay-next.delay, now)
	}
}
