package delivery

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

const (
	// reorderTimeout is how long after a takeover a gap can still close. livekit-client resends after 2 s.
	reorderTimeout = 2500 * time.Millisecond
	// reorderBytes limits the packets that wait for it, to a quarter of a second at a client's maximum rate.
	reorderBytes = 256 << 10
)

// Reorder sorts the first packets of a client that has moved to this node. New packets can overtake those that the
// client resends, and those that are still in transit from its previous node. The zero value holds nothing back.
type Reorder struct {
	deadline time.Time
	packets  []*roompb.Data // sorted by sequence number
	bytes    int
}

// Start is called at the takeover.
func (r *Reorder) Start(now time.Time) { r.deadline = now.Add(reorderTimeout) }

// Stop ends the wait for missing packets.
func (r *Reorder) Stop() { r.deadline = time.Time{} }

func (r *Reorder) Push(d *roompb.Data) {
	i, _ := slices.BinarySearchFunc(r.packets, d, func(a, b *roompb.Data) int { return cmp.Compare(a.Sequence, b.Sequence) })
	r.packets = slices.Insert(r.packets, i, d)
	r.bytes += proto.Size(d)
}

// Pop returns the next packet, which may be a duplicate, or nil. last is the highest sequence number that the room has.
func (r *Reorder) Pop(last uint32, now time.Time) *roompb.Data {
	if len(r.packets) == 0 {
		return nil
	}
	d := r.packets[0]
	if d.Sequence > last+1 && now.Before(r.deadline) && r.bytes <= reorderBytes {
		return nil
	}
	r.packets = slices.Delete(r.packets, 0, 1)
	r.bytes -= proto.Size(d)
	return d
}
