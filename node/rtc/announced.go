package rtc

import (
	"maille/relay"
	"maille/relay/packet"
)

// announcedLayers follows the simulcast encodings that a publisher declares active. A browser suspends the upper ones
// whenever its bandwidth estimate dips. A timeout would show that only after more than two frames, which is half a
// second for a shared screen.
type announcedLayers struct {
	active    relay.LayerSet // empty before the first announcement
	timestamp uint32         // RTP timestamp of the latest announcement
}

// update reads the header extension with the given ID from a packet of the lowest encoding. If that announces the
// suspension of an encoding, it returns the remaining ones, and otherwise none.
func (a *announcedLayers) update(rtp []byte, id uint8, timestamp uint32) (remaining relay.LayerSet) {
	n, err := packet.HeaderLen(rtp)
	if err != nil {
		return relay.NoLayers
	}
	active, ok := packet.ActiveEncodings(packet.Element(rtp[:n], id))
	// Retransmissions and bandwidth probes repeat earlier announcements.
	if !ok || a.active != relay.NoLayers && int32(timestamp-a.timestamp) <= 0 {
		return relay.NoLayers
	}
	if a.active&^active != 0 {
		remaining = active
	}
	a.active, a.timestamp = active, timestamp
	return remaining
}
