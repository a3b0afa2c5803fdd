package wire

import (
	"slices"

	"maille/relay"
)

// pendingHalves limits the number of split packets that are waiting for their other half. The two halves are sent in
// consecutive datagrams, so more than a few packets are pending only if the path loses or reorders them.
const pendingHalves = 256

// Joiner reassembles split packets. It stores at most pendingHalves halves and evicts the oldest first. It is not safe
// for concurrent use.
type Joiner struct {
	pending []half // oldest first
}

type half struct {
	p      *relay.Packet
	handle uint16
	have   Part
	ext    int // size of the extensions, which are in the first half
	end    int // payload offset at which the received half ends
	at     int // payload offset at which the second half starts
}

// Add adds one half of a packet. It returns the reassembled packet if the other half has already arrived, and nil
// otherwise. The packet's SSRC and arrival time are not set. lost is the number of packets that were dropped, either
// because the Joiner was full or because their halves did not match.
func (j *Joiner) Add(f *Frame) (p *relay.Packet, lost int) {
	for i := len(j.pending) - 1; i >= 0; i-- {
		h := &j.pending[i]
		// A half whose counterpart was lost can stay until its sequence number recurs, so compare timestamps too.
		if h.handle != f.Handle || h.p.Seq != f.Seq || h.p.Timestamp != f.Timestamp || h.p.Encoding != f.Encoding {
			continue
		}
		if h.have == f.Part {
			return nil, 0
		}
		p, ok := h.complete(f)
		j.pending = slices.Delete(j.pending, i, i+1)
		if !ok {
			p.Release()
			return nil, 1
		}
		return p, 0
	}
	if len(j.pending) == pendingHalves {
		j.pending[0].p.Release()
		j.pending, lost = slices.Delete(j.pending, 0, 1), 1
	}
	h := half{
		p: relay.NewPacket(), handle: f.Handle, have: f.Part,
		ext: len(f.Descriptor) + len(f.CaptureTime),
		at:  int(f.Offset), end: int(f.Offset) + len(f.Payload),
	}
	f.Fill(h.p)
	j.pending = append(j.pending, h)
	return nil, lost
}

// complete adds the other half. It returns false if the two halves do not match.
func (h *half) complete(f *Frame) (*relay.Packet, bool) {
	p, buf := h.p, h.p.Buffer()
	if f.Part == SecondHalf {
		end := int(f.Offset) + len(f.Payload)
		if int(f.Offset) != h.end || end+h.ext > len(buf) {
			return p, false
		}
		copy(buf[f.Offset:], f.Payload)
		p.Payload = buf[:end:end]
		return p, true
	}
	if len(f.Payload) != h.at || h.end+len(f.Descriptor)+len(f.CaptureTime) > len(buf) {
		return p, false
	}
	copy(buf, f.Payload)
	p.Payload = buf[:h.end:h.end]
	f.fillExt(p, h.end)
	return p, true
}

// Reset releases all halves.
func (j *Joiner) Reset() {
	for _, h := range j.pending {
		h.p.Release()
	}
	j.pending = nil
}
