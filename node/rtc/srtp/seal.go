package srtp

import (
	"crypto/aes"
	"encoding/binary"
	"slices"
	"sync"
)

const (
	rtpHeader  = 12 // bytes, without CSRCs and extensions
	rtcpHeader = 8  // bytes of a compound packet that are not encrypted
	rtcpIndex  = 4  // bytes
	// rtcpEncrypted is the E flag before the index of an RTCP packet.
	rtcpEncrypted = 1 << 31
)

// Sealer encrypts and authenticates the packets to one client. It is safe for concurrent use.
//
// Encrypting two different packets with the same nonce breaks AES-GCM, because it reveals the authentication key. The
// nonce consists of the SSRC and the packet index. Each SSRC must therefore use a single Outgoing for the lifetime of
// the Sealer, and the caller may only reuse a sequence number for identical bytes, including header extensions.
type Sealer struct {
	rtp, rtcp *session

	mu   sync.Mutex // guards the fields below, which only RTCP uses
	next uint32     // next SRTCP index
	iv   [aes.BlockSize]byte
	aad  [rtcpHeader + rtcpIndex]byte
	cm   *counterMode // nil in AEADAES128GCM
}

// NewSealer fails for an unknown profile and for keys of the wrong length.
func NewSealer(p Profile, k Keys) (*Sealer, error) {
	rtp, rtcp, err := newSessions(p, k)
	if err != nil {
		return nil, err
	}
	return &Sealer{rtp: rtp, rtcp: rtcp, cm: newCounterMode(rtcp)}, nil
}

// Overhead is how many bytes sealing adds to an RTP packet.
func (s *Sealer) Overhead() int { return s.rtp.overhead() }

// Outgoing is the rollover counter of one SSRC. It is not safe for concurrent use. The zero value is ready to use.
type Outgoing struct {
	started bool
	newest  int64 // packet index; 48 bits last for years, longer than any connection
	iv      [aes.BlockSize]byte
	cm      *counterMode // nil in AEADAES128GCM
}

// index returns the packet index for seq, which may be up to 32,768 before or after the newest packet. The first packet
// is sent with rollover counter 0. A packet that precedes it across the wraparound gets the counter 2^32-1 (RFC 3711,
// section 3.3.1). Clients drop such a packet, but its nonce is still unique.
func (o *Outgoing) index(seq uint16) int64 {
	if !o.started {
		o.started, o.newest = true, int64(seq)
	}
	index := nearest(o.newest, seq)
	o.newest = max(o.newest, index)
	return index
}

// RTP encrypts payload and appends it to the packet whose RTP header, including extensions, is dst[at:]. payload must
// either not overlap dst, or directly follow it in the same array for in-place encryption. RTP does not allocate if dst
// has enough capacity for payload and Overhead.
func (s *Sealer) RTP(dst []byte, at int, payload []byte, o *Outgoing) []byte {
	header := dst[at:]
	index := o.index(binary.BigEndian.Uint16(header[2:]))
	s.rtp.iv(&o.iv, binary.BigEndian.Uint32(header[8:]), index)
	if s.rtp.aead != nil {
		return s.rtp.aead.Seal(dst, nonce(&o.iv), payload, header)
	}
	if o.cm == nil || o.cm.session != s.rtp {
		o.cm = newCounterMode(s.rtp)
	}
	start := len(dst)
	dst = slices.Grow(dst, len(payload)+tagLenCM)[:start+len(payload)]
	o.cm.xor(dst[start:], payload, &o.iv)
	return append(dst, o.cm.tagRTP(dst[at:], index)...)
}

// RTCP encrypts a compound packet and appends it to dst. The Sealer uses one SRTCP index for all SSRCs and never reuses
// a value, so nothing is appended after 2^31 packets (RFC 3711, section 9.2). Nothing is appended either for a packet
// shorter than the 8 bytes of header and SSRC. packet must not overlap dst.
func (s *Sealer) RTCP(dst, packet []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(packet) < rtcpHeader || s.next >= rtcpEncrypted {
		return dst
	}
	index := s.next
	s.next++
	s.rtcp.iv(&s.iv, binary.BigEndian.Uint32(packet[4:]), int64(index))
	start := len(dst)
	dst = append(dst, packet[:rtcpHeader]...)
	if s.rtcp.aead != nil {
		copy(s.aad[:], packet[:rtcpHeader])
		binary.BigEndian.PutUint32(s.aad[rtcpHeader:], index|rtcpEncrypted)
		dst = s.rtcp.aead.Seal(dst, nonce(&s.iv), packet[rtcpHeader:], s.aad[:])
		return append(dst, s.aad[rtcpHeader:]...)
	}
	dst = append(dst, packet[rtcpHeader:]...)
	s.cm.xor(dst[start+rtcpHeader:], dst[start+rtcpHeader:], &s.iv)
	dst = binary.BigEndian.AppendUint32(dst, index|rtcpEncrypted)
	return append(dst, s.cm.tag(dst[start:], nil)...)
}
