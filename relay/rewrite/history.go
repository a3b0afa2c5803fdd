package rewrite

// state is how a sequence number was used.
type state uint8

const (
	unused   state = iota // for no packet of the publisher: padding, or a long gap
	reserved              // for a packet that is missing
	sent
)

// entry maps one sequence number of the subscriber to a packet of the publisher. It is small,
// because each subscription has hundreds of them.
type entry struct {
	origin   uint16 // the publisher's sequence number
	picture  uint16 // VP8 or VP9 picture ID as sent; while reserved, the offset for it
	tl0      uint8  // TL0PICIDX, like picture
	encoding uint8
	epoch    uint8
	state    state
	resent   uint8 // how often it was retransmitted
}

// history has the last sequence numbers of the subscriber, without gaps.
type history struct {
	entries []entry // by sequence number modulo size; nil until a packet is sent, and after Release
	size    uint16  // a power of two
	count   uint16  // how many entries are filled
	last    uint16
}

// add stores e for the next sequence number, and returns that.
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

// at returns the entry of a sequence number, nil if there is none or it is too old.
func (h *history) at(seq uint16) *entry {
	if h.last-seq >= h.count {
		return nil
	}
	return &h.entries[seq&(h.size-1)]
}

// find returns the newest sequence number for a packet of the publisher, and nil if there is
// none. It searches all entries, because only late packets need it.
func (h *history) find(encoding uint8, origin uint16) (uint16, *entry) {
	for i := range h.count {
		seq := h.last - i
		if e := h.at(seq); e.state != unused && e.origin == origin && e.encoding == encoding {
			return seq, e
		}
	}
	return 0, nil
}
