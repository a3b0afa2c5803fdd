package mediaio

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"
)

// Stream is an RTP stream that a Conn sends. Its fields are guarded by conn.mu.
type Stream struct {
	conn        *Conn
	ssrc        uint32
	payloadType uint8
	clockRate   uint32
	transportID uint8 // of the transport-wide sequence number extension, or 0
	nack        bool  // the server has negotiated NACKs
	newest      uint64
	history     history

	// For sender reports: the totals, and the latest timestamp with the time of its first packet in Unix ns.
	packets, octets uint32
	timestamp       uint32
	timestampAt     int64
}

// BindLocalStream implements interceptor.Interceptor. It notes what was negotiated for a stream.
func (c *Conn) BindLocalStream(info *interceptor.StreamInfo, w interceptor.RTPWriter) interceptor.RTPWriter {
	s := &Stream{conn: c, ssrc: info.SSRC, payloadType: info.PayloadType, clockRate: info.ClockRate}
	s.nack = slices.Contains(info.RTCPFeedback, interceptor.RTCPFeedback{Type: webrtc.TypeRTCPFBNACK})
	for _, e := range info.RTPHeaderExtensions {
		if e.URI == sdp.TransportCCURI {
			s.transportID = uint8(e.ID)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams = append(c.streams, s)
	return w
}

// UnbindLocalStream implements interceptor.Interceptor.
func (c *Conn) UnbindLocalStream(info *interceptor.StreamInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams = slices.DeleteFunc(c.streams, func(s *Stream) bool { return s.ssrc == info.SSRC })
}

// Stream returns the stream of a local track, or nil if it has not been negotiated. The track itself must not be
// written to, because pion would encrypt its packets independently.
func (c *Conn) Stream(ssrc uint32) *Stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.streams, func(s *Stream) bool { return s.ssrc == ssrc }); i >= 0 {
		return c.streams[i]
	}
	return nil
}

// Write sends a packet without padding, with the stream's SSRC and payload type.
func (s *Stream) Write(p *rtp.Packet) error {
	c, now := s.conn, time.Now().UnixNano()
	c.mu.Lock()
	defer c.mu.Unlock()
	h, payload := p.Header, p.Payload
	h.SSRC, h.PayloadType = s.ssrc, s.payloadType
	if s.transportID != 0 { // send fills in the value
		h.Extensions = append(c.extensions[:0], h.Extensions...)
		if err := h.SetExtension(s.transportID, c.seqBytes[:]); err != nil {
			return err
		}
		c.extensions = h.Extensions
	}
	buf := buffers.Get().(*[maxDatagram]byte)
	defer buffers.Put(buf)
	n, err := h.MarshalTo(buf[:])
	if err != nil {
		return err
	}
	packet, index := append(buf[:n], payload...), packetIndex(s.newest, h.SequenceNumber)
	if s.packets == 0 || h.Timestamp != s.timestamp {
		s.timestamp, s.timestampAt = h.Timestamp, now
	}
	s.newest, s.packets, s.octets = max(s.newest, index), s.packets+1, s.octets+uint32(len(payload))
	if s.nack {
		s.history.add(index, packet, now)
	}
	return s.send(packet, index)
}

// send gives a packet the next transport-wide sequence number, and encrypts it in place.
func (s *Stream) send(packet []byte, index uint64) error {
	c := s.conn
	if value := extension(packet, s.transportID); value != nil {
		binary.BigEndian.PutUint16(value, c.transportSeq)
		c.transportSeq++
	}
	if err := c.ready(); err != nil {
		return err
	}
	return c.socket.send(c.Keys.rtpOut.sealRTP(packet, index), c.remote)
}

// Resend retransmits a packet on its original stream, even if RTX was negotiated.
func (c *Conn) Resend(ssrc uint32, seq uint16, now time.Time) {
	s := c.Stream(ssrc)
	if s == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	index := packetIndex(s.newest, seq)
	if packet := s.history.resend(index, now.UnixNano()); packet != nil {
		buf := buffers.Get().(*[maxDatagram]byte)
		defer buffers.Put(buf)
		_ = s.send(append(buf[:0], packet...), index) // a closed connection is detected elsewhere
	}
}

// appendReport appends a sender report without report blocks (RFC 3550 section 6.4.1).
func (s *Stream) appendReport(b []byte, now time.Time) []byte {
	const words, unixEpoch = 6, 2_208_988_800 // seconds from 1900 to 1970
	elapsed := time.Duration(max(now.UnixNano()-s.timestampAt, 0))
	b = append(b, 0x80, byte(rtcp.TypeSenderReport), 0, words)
	for _, word := range [words]uint32{
		s.ssrc, uint32(now.Unix() + unixEpoch), uint32(int64(now.Nanosecond()) << 32 / int64(time.Second)),
		s.timestamp + uint32(int64(elapsed.Seconds()*float64(s.clockRate))), s.packets, s.octets,
	} {
		b = binary.BigEndian.AppendUint32(b, word)
	}
	return b
}
