package twcc

import "encoding/binary"

const (
	// window is the number of packets that a Recorder stores. A fast client gets feedback every 50 ms, during
	// which it sends about 200 packets. The remaining capacity is for late packets.
	window = 1024
	// perMessage limits the number of packets in one message, so that it fits in a datagram even if every packet has a
	// large delta.
	perMessage = 400
)

// Recorder records the arrival times of a connection's packets and builds feedback messages for the sender. It is not
// safe for concurrent use. The zero value is ready to use.
type Recorder struct {
	// OmitLosses ends each message before a missing packet, which is then reported neither as received nor as lost.
	OmitLosses bool

	ticks    [window]int64 // arrival times in units of deltaUnit; 0 if the packet has not arrived
	from, to int64         // half-open range of extended sequence numbers still to be reported
	started  bool
	count    uint8 // number of messages written

	status [perMessage]uint8 // scratch space for the message being built
	deltas [perMessage]int16
}

// Arrived records that a packet arrived at time now, in nanoseconds. If later packets have already been reported, the
// next message reports them again together with this one. inOrder is false after a gap, and for a late packet.
func (r *Recorder) Arrived(seq uint16, now int64) (inOrder bool) {
	if !r.started {
		r.started, r.to = true, int64(seq)+1<<16 // the offset keeps the numbers of earlier packets positive
		r.from = r.to
	}
	at := r.to + int64(int16(seq-uint16(r.to)))
	inOrder = at == r.to
	switch {
	case at >= r.to:
		for lost := max(r.to, at-window+1); lost < at; lost++ {
			r.ticks[lost%window] = 0
		}
		r.to = at + 1
		r.from = max(r.from, r.to-window)
	case at <= r.to-window || r.ticks[at%window] != 0:
		return false // too old, or a duplicate
	}
	r.ticks[at%window] = max(now/deltaUnit, 1)
	r.from = min(r.from, at)
	return inOrder
}

// Pending returns the number of packets that have yet to be reported, including missing ones.
func (r *Recorder) Pending() int { return int(r.to - r.from) }

// Append appends one feedback message to b, starting at the base sequence number field. Packets that do not fit remain
// pending.
func (r *Recorder) Append(b []byte) []byte {
	for r.from < r.to && r.ticks[r.from%window] == 0 {
		r.from++ // the reference time is that of the first packet that arrived
	}
	if r.Pending() == 0 {
		return b
	}
	const perReference = referenceUnit / deltaUnit
	reference := r.ticks[r.from%window] / perReference
	n, last := 0, reference*perReference
	for ; n < perMessage && r.from+int64(n) < r.to; n++ {
		at := r.ticks[(r.from+int64(n))%window]
		if at == 0 && r.OmitLosses {
			break
		}
		if at == 0 {
			r.status[n] = 0
			continue
		}
		delta := at - last
		if delta != int64(int16(delta)) {
			break // a gap of over 8 s needs a new message with its own reference time
		}
		r.status[n], r.deltas[n], last = statusLarge, int16(delta), at
		if delta == int64(uint8(delta)) {
			r.status[n] = statusSmall
		}
	}
	b = binary.BigEndian.AppendUint16(b, uint16(r.from))
	b = binary.BigEndian.AppendUint16(b, uint16(n))
	b = append(b, byte(reference>>16), byte(reference>>8), byte(reference), r.count)
	r.count++
	r.from += int64(n)
	b = appendChunks(b, r.status[:n])
	for i, s := range r.status[:n] {
		switch s {
		case statusSmall:
			b = append(b, byte(r.deltas[i]))
		case statusLarge:
			b = binary.BigEndian.AppendUint16(b, uint16(r.deltas[i]))
		}
	}
	return b
}

// appendChunks encodes the packet statuses. Long runs of the same status become run-length chunks, and all others
// become status vector chunks.
func appendChunks(b []byte, status []uint8) []byte {
	const bits, pairs = 14, 7 // number of one-bit and two-bit symbols in a status vector
	for len(status) > 0 {
		run, wide := 1, false
		for run < len(status) && status[run] == status[0] {
			run++
		}
		for _, s := range status[:min(bits, len(status))] {
			wide = wide || s == statusLarge
		}
		var chunk uint16
		n := min(bits, len(status))
		switch {
		case run >= n:
			n, chunk = run, uint16(status[0])<<13|uint16(run)
		case wide:
			n, chunk = min(pairs, len(status)), 3<<14
			for i, s := range status[:n] {
				chunk |= uint16(s) << (12 - 2*i)
			}
		default:
			chunk = 1 << 15
			for i, s := range status[:n] {
				chunk |= uint16(s) << (13 - i)
			}
		}
		b = binary.BigEndian.AppendUint16(b, chunk)
		status = status[n:]
	}
	return b
}
