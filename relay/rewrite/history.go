package rewrite

// state records how an outgoing sequence number was used.
type state uint8

const (
	unused   state = iota // not mapped to a publisher's packet: padding, or a placeholder for a long gap
	reserved              // held for a packet that has not arrived yet
	sent
)

// entry maps one outgoing sequence number to a publisher's packet. It is kept small because each subscription holds
// hundreds of entries.
type entry struct {
	origin   uint16 // the publisher's sequence number
	picture  uint16 // VP8 or VP9 picture ID as sent; while reserved, the offset to apply
	tl0      uint8  // TL0PICIDX, stored in the same way as picture
	encoding uint8
	epoch    uint8
	state    state
	resent   uint8 // number of retransmissions
}

// history holds the entries for the most recent consecutive outgoing sequence numbers.
type history struct {
	entries []entry // indexed by sequence number modulo size; nil before the first packet and after Release
	size    uint16  // a power of two
	count   uint16  // number of valid entries
	last    uint16
}

// add stores e under the next sequence number and returns that number.
func (h *history) add(e entry) uint16 {
	h.last++
	if h.entries == nil {
		if e.state == unused {
			return h.last
		}
		h.entries = make([]entry, h.size)
	}
	h.entries[h.last&(h.size-1)] = e
	h.count = min(h.count+1, h.size)
	return h.last
}

// at returns the entry for a sequence number, or nil if the number is unassigned or too old.
func (h *history) at(seq uint16) *entry {
	if h.last-seq >= h.count {
		return nil
	}
	return &h.entries[seq&(h.size-1)]
}

// find returns the newest outgoing sequence number and entry for a publisher's packet. The entry is nil if there is
// none. A linear search is acceptable because only late packets need it.
func (h *history) find(encoding uint8, origin uint16) (uint16, *entry) {
	for i := range h.count {
		seq := h.last - i
		if e := h.at(seq); e.state != unused && e.origin == origin && e.encoding == encoding {
			return seq, e
		}
	}
	return 0, nil
}
