package wire

import "encoding/binary"

// Tick is the unit of report timestamps, in nanoseconds. A 32-bit timestamp wraps after 38 hours.
const Tick = 32_000

// MaxReport is the maximum number of datagrams covered by one report.
const MaxReport = 512

// MaxFeedback is the maximum size of reports and repair requests, in bytes. It is small enough for paths that drop
// full-size datagrams.
const MaxFeedback = 1000

// Arrival is a report entry that records whether and when a datagram arrived.
type Arrival struct {
	Got bool
	// At is the arrival time on the receiver's clock, in units of Tick. It is valid only if Got is set.
	At uint32
}

// AppendReport encodes the arrivals of datagrams with consecutive sequence numbers starting at base. late is a running
// count of datagrams that arrived too late to be reported. AppendReport returns the number of arrivals written, which
// is limited by MaxReport and MaxFeedback.
//
//	type u8, base u16, count u16, late u16, first arrival u32, then per datagram a varint:
//	0 if missing, else 1 + the zigzag-encoded difference from the previous arrival
func AppendReport(b []byte, base, late uint16, arrivals []Arrival) (out []byte, n int) {
	start := len(b)
	b = append(b, byte(TypeReport), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
	h := b[start:]
	binary.BigEndian.PutUint16(h[1:], base)
	binary.BigEndian.PutUint16(h[5:], late)
	var ref uint32
	seen := false
	for _, a := range arrivals {
		if n == MaxReport || len(b)-start > MaxFeedback-binary.MaxVarintLen64 {
			break
		}
		n++
		if !a.Got {
			b = append(b, 0)
			continue
		}
		if !seen {
			seen, ref = true, a.At
			binary.BigEndian.PutUint32(b[start+7:], ref)
		}
		d := int32(a.At - ref)
		b = binary.AppendUvarint(b, 1+uint64(uint32(d<<1^d>>31)))
		ref = a.At
	}
	binary.BigEndian.PutUint16(b[start+3:], uint16(n))
	return b, n
}

// ParseReport decodes a report and appends the arrivals to dst[:0].
func ParseReport(b []byte, dst []Arrival) (base, late uint16, arrivals []Arrival, err error) {
	dst = dst[:0]
	if len(b) < reportHeader {
		return 0, 0, dst, ErrShort
	}
	base = binary.BigEndian.Uint16(b[1:])
	count := int(binary.BigEndian.Uint16(b[3:]))
	late = binary.BigEndian.Uint16(b[5:])
	ref := binary.BigEndian.Uint32(b[7:])
	if count > MaxReport {
		return 0, 0, dst, ErrInvalid
	}
	b = b[reportHeader:]
	for range count {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return 0, 0, dst, ErrShort
		}
		b = b[n:]
		if v == 0 {
			dst = append(dst, Arrival{})
			continue
		}
		if v > 1<<32 {
			return 0, 0, dst, ErrInvalid
		}
		u := uint32(v - 1)
		ref += u>>1 ^ -(u & 1)
		dst = append(dst, Arrival{Got: true, At: ref})
	}
	return base, late, dst, nil
}

const reportHeader = 11

// Gap requests the retransmission of packets of one stream and encoding. Bit i of Mask stands for the publisher's
// sequence number From+i. Packets that were never sent are ignored.
type Gap struct {
	Handle   uint16
	Encoding uint8
	From     uint16
	Mask     uint32
}

const gapSize = 9

// MaxGaps is how many gaps fit into one request.
const MaxGaps = (MaxFeedback - 1) / gapSize

// AppendAsk encodes a repair request with at most MaxGaps gaps.
func AppendAsk(b []byte, gaps []Gap) []byte {
	b = append(b, byte(TypeAsk))
	for _, g := range gaps[:min(len(gaps), MaxGaps)] {
		b = binary.BigEndian.AppendUint16(b, g.Handle)
		b = append(b, g.Encoding)
		b = binary.BigEndian.AppendUint16(b, g.From)
		b = binary.BigEndian.AppendUint32(b, g.Mask)
	}
	return b
}

// ParseAsk decodes a repair request and appends the gaps to dst[:0].
func ParseAsk(b []byte, dst []Gap) ([]Gap, error) {
	dst = dst[:0]
	if len(b) < 1 || (len(b)-1)%gapSize != 0 {
		return dst, ErrShort
	}
	if len(b) > 1+MaxGaps*gapSize {
		return dst, ErrInvalid
	}
	for b = b[1:]; len(b) > 0; b = b[gapSize:] {
		dst = append(dst, Gap{
			Handle: binary.BigEndian.Uint16(b), Encoding: b[2],
			From: binary.BigEndian.Uint16(b[3:]), Mask: binary.BigEndian.Uint32(b[5:]),
		})
	}
	return dst, nil
}

// AppendProbe encodes a probe or its echo. Both have the same ID.
func AppendProbe(b []byte, t Type, id uint32) []byte {
	return binary.BigEndian.AppendUint32(append(b, byte(t)), id)
}

// Transit is a path delay measurement. Times are in nanoseconds.
type Transit struct {
	// Packet identifies an earlier QUIC packet, or is 0. The sender passed it to the kernel at Sent, on its own clock.
	Packet uint64
	Sent   int64
	// Yours is the result of the peer's latest measurement (the local receive time minus the peer's send time), or 0 if
	// there is none.
	Yours int64
}

const transitSize = 1 + 3*8

// AppendTransit encodes a delay measurement.
func AppendTransit(b []byte, m Transit) []byte {
	b = binary.BigEndian.AppendUint64(append(b, byte(TypeTransit)), m.Packet)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(m.Sent)), uint64(m.Yours))
}

// ParseTransit decodes a delay measurement.
func ParseTransit(b []byte) (Transit, error) {
	if len(b) != transitSize {
		return Transit{}, ErrShort
	}
	be := binary.BigEndian
	return Transit{Packet: be.Uint64(b[1:]), Sent: int64(be.Uint64(b[9:])), Yours: int64(be.Uint64(b[17:]))}, nil
}

// ParseProbe returns the ID of a probe or an echo.
func ParseProbe(b []byte) (id uint32, err error) {
	if len(b) != 5 {
		return 0, ErrShort
	}
	return binary.BigEndian.Uint32(b[1:]), nil
}

// AppendTime encodes a wall clock time, in microseconds since 1970.
func AppendTime(b []byte, micros int64) []byte {
	return binary.BigEndian.AppendUint64(append(b, byte(TypeTime)), uint64(micros))
}

// ParseTime decodes the result of AppendTime.
func ParseTime(b []byte) (micros int64, err error) {
	if len(b) != 9 {
		return 0, ErrShort
	}
	return int64(binary.BigEndian.Uint64(b[1:])), nil
}
