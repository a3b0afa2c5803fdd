package relay

// ExtendSeq returns the extended sequence number (RFC 3550 appendix A.1) that is closest to near and whose low 16 bits
// are seq.
//
// Two 16-bit sequence numbers can be compared only while they are less than 32,768 apart, which is about a minute of
// video. A stored number that does not advance with every packet must therefore be extended, or expire.
func ExtendSeq(near int64, seq uint16) int64 { return near + int64(int16(seq-uint16(near))) }

// ExtendTimestamp is like ExtendSeq for a 32-bit clock. At 90 kHz, half of its range is 6.6 hours.
func ExtendTimestamp(near int64, timestamp uint32) int64 {
	return near + int64(int32(timestamp-uint32(near)))
}
