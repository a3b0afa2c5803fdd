package relay

import "sync/atomic"

// Drop is the reason a packet was dropped. Each dropped packet is counted under exactly one reason.
type Drop uint8

const (
	DropMalformed   Drop = iota // not RTP, or the header is truncated
	DropUnknown                 // no matching track or stream on this node
	DropDuplicate               // already received
	DropLate                    // older than the retransmission buffer
	DropQueueFull               // a queue was full; the oldest video is dropped first
	DropNotWanted               // none of the sink's subscribers needs this layer
	DropAwaitingKey             // a switch to this layer is waiting for a keyframe
	DropMuted                   // the subscriber paused the track, or its publisher is muted
	DropShed                    // not enough bandwidth; upper layers are dropped first
	DropSend                    // rejected by the socket or the transport
	DropTooLarge                // larger than a link can carry
	DropSilent                  // not among the loudest speakers of the room or the subscriber
	NumDrops
)

var dropNames = [NumDrops]string{
	"malformed", "unknown", "duplicate", "late", "queue_full", "not_wanted",
	"awaiting_keyframe", "muted", "shed", "send", "too_large", "silent",
}

func (d Drop) String() string {
	if d < NumDrops {
		return dropNames[d]
	}
	return "invalid"
}

// Drops counts dropped packets by reason. The zero value is ready to use.
type Drops [NumDrops]atomic.Uint64

// Add counts one packet.
func (d *Drops) Add(why Drop) { d[why].Add(1) }

// Snapshot returns the non-zero counts by reason name.
func (d *Drops) Snapshot() map[string]uint64 {
	out := make(map[string]uint64)
	for i := range d {
		if n := d[i].Load(); n > 0 {
			out[Drop(i).String()] = n
		}
	}
	return out
}
