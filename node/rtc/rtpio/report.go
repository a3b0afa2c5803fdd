package rtpio

import (
	"encoding/binary"
	"time"
)

// reportInterval is how often a client is sent receiver reports with its packet loss (RFC 3550 section 6.2).
const reportInterval = int64(time.Second)

// reception holds a stream's statistics for receiver reports (RFC 3550 section 6.4.1 and appendices A.3 and A.8).
type reception struct {
	started                 bool
	base                    int64 // base and highest are extended sequence numbers
	highest                 int64
	received, receivedPrior int64
	expectedPrior           int64
	transit, jitter         int64 // in RTP clock units; jitter is scaled by 16
	rate                    int64 // RTP clock rate; 0 if unknown, which disables jitter
	lastSR                  uint32
	lastSRAt                int64
	updated                 bool // a packet arrived since the last report
}

func (r *reception) record(seq uint16, stamp uint32, now int64) {
	if !r.started {
		r.started, r.base, r.highest = true, int64(seq), int64(seq)-1
	}
	r.highest = max(r.highest, r.highest+int64(int16(seq-uint16(r.highest))))
	r.received++
	r.updated = true
	if r.rate == 0 {
		return
	}
	transit := now/1000*r.rate/1e6 - int64(stamp)
	if d := int64(int32(transit - r.transit)); r.transit != 0 {
		r.jitter += max(d, -d) - r.jitter>>4
	}
	r.transit = transit
}

func (r *reception) block(b []byte, ssrc uint32, now int64) []byte {
	expected := r.highest - r.base + 1
	lost := min(max(expected-r.received, -1<<23), 1<<23-1)
	var fraction int64
	if due, missing := expected-r.expectedPrior, expected-r.expectedPrior-(r.received-r.receivedPrior); due > 0 && missing > 0 {
		fraction = min(missing<<8/due, 255)
	}
	r.expectedPrior, r.receivedPrior, r.updated = expected, r.received, false
	b = binary.BigEndian.AppendUint32(b, ssrc)
	b = binary.BigEndian.AppendUint32(b, uint32(fraction)<<24|uint32(lost)&0xffffff)
	b = binary.BigEndian.AppendUint32(b, uint32(r.highest))
	b = binary.BigEndian.AppendUint32(b, uint32(r.jitter>>4))
	b = binary.BigEndian.AppendUint32(b, r.lastSR)
	var since uint32
	if r.lastSR != 0 {
		since = uint32((now - r.lastSRAt) / 1000 * 65536 / 1e6)
	}
	return binary.BigEndian.AppendUint32(b, since)
}

// senderReports records the arrival time of the client's sender reports, so that the client can compute the round-trip
// time. The caller must hold mu.
func (c *Client) senderReports(b []byte, now int64) {
	const senderReport, bytes = 200, 28
	for len(b) >= 4 {
		n := 4 * (int(binary.BigEndian.Uint16(b[2:])) + 1)
		if n > len(b) {
			return
		}
		if b[1] == senderReport && n >= bytes {
			if s := c.streams[binary.BigEndian.Uint32(b[4:])]; s != nil {
				s.lastSR, s.lastSRAt = binary.BigEndian.Uint32(b[10:]), now
			}
		}
		b = b[n:]
	}
}

// tick sends any feedback and receiver reports that are due.
func (c *Client) tick(now int64) (next int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sendFeedback()
	switch {
	case !c.reportPending:
		return Never
	case now-c.lastReport < reportInterval:
		return c.lastReport + reportInterval
	}
	c.lastReport, c.reportPending = now, false
	c.receiverReports(now)
	return Never
}

// sendControl pads an RTCP packet to a multiple of 4 bytes, sets its length field and sends it.
func (c *Client) sendControl(b []byte) {
	if n := -len(b) & 3; n > 0 {
		b = append(b, 0, 0, 0)[:len(b)+n]
		b[0] |= 0x20
		b[len(b)-1] = byte(n)
	}
	binary.BigEndian.PutUint16(b[2:], uint16(len(b)/4-1))
	c.Control(b)
	c.scratch = b
}

// receiverReports sends the client a report block for every stream that has a Taker.
func (c *Client) receiverReports(now int64) {
	const maxBlocks, header, messageType = 31, 0x80, 201
	n, b := 0, c.scratch[:0]
	send := func() {
		if n > 0 {
			b[0] |= byte(n)
			c.sendControl(b)
		}
		n, b = 0, c.scratch[:0]
	}
	for ssrc, s := range c.streams {
		if !s.updated || s.taker.Load() == nil {
			continue
		}
		if n == 0 {
			b = binary.BigEndian.AppendUint32(append(b, header, messageType, 0, 0), c.ssrc)
		}
		b = s.block(b, ssrc, now)
		if n++; n == maxBlocks {
			send()
		}
	}
	send()
}
