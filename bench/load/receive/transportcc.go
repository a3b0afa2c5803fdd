package receive

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/pion/rtcp"
)

// The format is that of draft-holmer-rmcat-transport-wide-cc-extensions-01, section 3.1. Times are in µs.
const (
	deltaUnit     = 250
	referenceUnit = 64_000
	// reorderWindow is how long a reported packet is remembered, so that it can be reported again together with an
	// earlier one that arrives late. Chromium uses the same.
	reorderWindow = 500_000
	// arrivalLimit is the number of sequence numbers that are remembered: as many as can be ordered.
	arrivalLimit = 1 << 15
	// runLimit is the longest run of one chunk.
	runLimit = 1<<13 - 1
)

// The statuses of a packet. Each is also the size of its delta in bytes.
const notReceived, smallDelta, largeDelta = 0, 1, 2

// TransportCC records arrival times and writes transport-wide feedback, without allocating. The zero value is ready to
// use.
type TransportCC struct {
	times    []int64 // by extended sequence number, starting at first; 0 if the packet has not arrived
	first    int64
	reported int    // the number of times that need not be reported
	media    uint32 // SSRC of the latest packet
	messages uint8
}

// Record takes a packet's SSRC, its transport-wide sequence number, and its arrival time in Unix µs.
func (t *TransportCC) Record(ssrc uint32, seq uint16, at int64) {
	t.media = ssrc
	if t.times == nil {
		t.first = int64(seq)
	}
	if len(t.times) == cap(t.times) {
		t.forget(slices.IndexFunc(t.times[:t.reported], func(then int64) bool { return then > at-reorderWindow }))
		t.times = slices.Grow(t.times, len(t.times)) // so that this is rare
	}
	end := t.first + int64(len(t.times))
	i := len(t.times) + int(int16(seq-uint16(end)))
	switch {
	case i < 0:
		t.times, t.first, i = slices.Insert(t.times, 0, make([]int64, -i)...), t.first+int64(i), 0
	case i >= len(t.times):
		for len(t.times) <= i {
			t.times = append(t.times, 0)
		}
	}
	t.times[i], t.reported = cmp.Or(t.times[i], at), min(t.reported, i) // a duplicate is reported with the first time
	if excess := len(t.times) - arrivalLimit; excess > 0 {
		t.reported = max(t.reported, excess)
		t.forget(excess)
	}
}

// forget drops the n oldest sequence numbers, or all that have been reported if n is negative.
func (t *TransportCC) forget(n int) {
	if n < 0 {
		n = t.reported
	}
	t.times, t.first, t.reported = slices.Delete(t.times, 0, n), t.first+int64(n), t.reported-n
}

// AppendFeedback appends the RTCP packets that report what has arrived since the last call, if anything has.
func (t *TransportCC) AppendFeedback(b []byte, sender uint32) []byte {
	for t.reported < len(t.times) {
		b = t.appendMessage(b, sender)
	}
	return b
}

func (t *TransportCC) appendMessage(b []byte, sender uint32) []byte {
	var statusSpace, deltaSpace [256]byte // enough for 100 ms of 20 Mbit/s
	statuses, deltas, times := statusSpace[:0], deltaSpace[:0], t.times[t.reported:]
	reference := times[slices.IndexFunc(times, func(at int64) bool { return at != 0 })] / referenceUnit
	last := reference * referenceUnit
	for _, at := range times {
		if at == 0 {
			statuses = append(statuses, notReceived)
			continue
		}
		delta := (at - last + deltaUnit/2) / deltaUnit
		if at < last {
			delta = (at - last - deltaUnit/2) / deltaUnit
		}
		if delta < math.MinInt16 || delta > math.MaxInt16 {
			break // the next message has a new reference time
		}
		last += delta * deltaUnit
		if delta >= 0 && delta <= math.MaxUint8 {
			statuses, deltas = append(statuses, smallDelta), append(deltas, byte(delta))
		} else {
			statuses, deltas = append(statuses, largeDelta), append(deltas, byte(delta>>8), byte(delta))
		}
	}
	be, start := binary.BigEndian, len(b)
	b = append(b, 0x80|rtcp.FormatTCC, byte(rtcp.TypeTransportSpecificFeedback), 0, 0)
	b = be.AppendUint32(be.AppendUint32(b, sender), t.media)
	b = be.AppendUint16(be.AppendUint16(b, uint16(t.first+int64(t.reported))), uint16(len(statuses)))
	b = be.AppendUint32(b, uint32(reference)<<8|uint32(t.messages))
	b = append(appendChunks(b, statuses), deltas...)
	if padding := (start - len(b)) & 3; padding > 0 {
		b[start] |= 0x20
		b = append(append(b, 0, 0)[:len(b)+padding-1], byte(padding))
	}
	be.PutUint16(b[start+2:], uint16((len(b)-start)/4-1))
	t.reported += len(statuses)
	t.messages++
	return b
}

// appendChunks encodes statuses. Each chunk has the type that covers the most of them.
func appendChunks(b, statuses []byte) []byte {
	const vectorBits = 14
	for len(statuses) > 0 {
		run := 1
		for run < min(len(statuses), runLimit) && statuses[run] == statuses[0] {
			run++
		}
		width := 1 // of a symbol in a status vector, in bits
		if slices.Contains(statuses[:min(len(statuses), vectorBits)], largeDelta) {
			width = 2
		}
		chunk, covered := uint16(statuses[0])<<13|uint16(run), run
		if n := min(len(statuses), vectorBits/width); n > run {
			chunk, covered = 1<<15|uint16(width-1)<<14, n
			for i, s := range statuses[:n] {
				chunk |= uint16(s) << (vectorBits - width*(i+1))
			}
		}
		b, statuses = binary.BigEndian.AppendUint16(b, chunk), statuses[covered:]
	}
	return b
}
