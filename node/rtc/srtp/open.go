package srtp

import (
	"crypto/aes"
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"slices"
)

var (
	ErrMalformed = errors.New("srtp: packet too short or not encrypted")
	ErrReplayed  = errors.New("srtp: packet is a replay or older than the replay window")
	ErrForged    = errors.New("srtp: packet authentication failed")
)

// Opener decrypts and authenticates the packets from one client. It is not safe for concurrent use.
type Opener struct {
	rtp, rtcp     *session
	rtpCM, rtcpCM *counterMode // nil in AEADAES128GCM
	iv            [aes.BlockSize]byte
	aad           [rtcpHeader + rtcpIndex]byte
	senders       senders
	trial         []byte
}

// NewOpener fails for an unknown profile and for keys of the wrong length.
func NewOpener(p Profile, k Keys) (*Opener, error) {
	rtp, rtcp, err := newSessions(p, k)
	if err != nil {
		return nil, err
	}
	return &Opener{rtp: rtp, rtcp: rtcp, rtpCM: newCounterMode(rtp), rtcpCM: newCounterMode(rtcp)}, nil
}

// Incoming is the receive state of one SSRC. Only authenticated packets modify it.
type Incoming struct{ window Window }

// index returns the packet index for seq. It is never negative: a packet that appears to precede rollover counter 0 is
// treated as far ahead.
func (in *Incoming) index(seq uint16) int64 {
	index := nearest(in.window.newest, seq)
	if index < 0 {
		index += 1 << 16
	}
	return index
}

// RTP decrypts a packet into dst[:0], which may be a separate buffer or the packet itself, and returns the header and
// payload. headerLen is in bytes and includes CSRCs and extensions. After an error, the contents of dst are undefined.
func (o *Opener) RTP(dst, packet []byte, headerLen int, in *Incoming) ([]byte, error) {
	if headerLen < rtpHeader || len(packet)-o.rtp.overhead() < headerLen {
		return nil, ErrMalformed
	}
	index := in.index(binary.BigEndian.Uint16(packet[2:]))
	if !in.window.Fresh(index) {
		return nil, ErrReplayed
	}
	// A stream that continues from another node starts at any sequence number, and may wrap before a packet arrives.
	if first := in.window.newest == 0 && in.window.Fresh(0); first && index < earlyWrapLimit {
		o.trial = slices.Grow(o.trial[:0], len(packet)) // a failed attempt overwrites its destination
		if _, err := o.open(o.trial, packet, headerLen, index+1<<16); err == nil {
			index += 1 << 16
		}
	}
	dst, err := o.open(dst, packet, headerLen, index)
	if err == nil {
		in.window.Add(index)
	}
	return dst, err
}

// earlyWrapLimit is the number of packets in 15 s of 5 Mbit/s video.
const earlyWrapLimit = 8192

func (o *Opener) open(dst, packet []byte, headerLen int, index int64) ([]byte, error) {
	o.rtp.iv(&o.iv, binary.BigEndian.Uint32(packet[8:]), index)
	if o.rtp.aead != nil {
		var err error
		header := packet[:headerLen]
		if dst, err = o.rtp.aead.Open(append(dst[:0], header...), nonce(&o.iv), packet[headerLen:], header); err != nil {
			return nil, ErrForged
		}
	} else {
		end := len(packet) - tagLenCM
		if !hmac.Equal(o.rtpCM.tagRTP(packet[:end], index), packet[end:]) {
			return nil, ErrForged
		}
		dst = append(dst[:0], packet[:end]...)
		o.rtpCM.xor(dst[headerLen:], dst[headerLen:], &o.iv)
	}
	return dst, nil
}

// RTCP decrypts a compound packet into dst[:0]. It rejects unencrypted packets, which WebRTC clients never send.
func (o *Opener) RTCP(dst, packet []byte) ([]byte, error) {
	if len(packet) < rtcpHeader+rtcpIndex+o.rtcp.overhead() {
		return nil, ErrMalformed
	}
	end := len(packet) - rtcpIndex // offset of the SRTCP index
	if o.rtcp.aead == nil {
		end -= tagLenCM // in this profile the tag follows the index
	}
	word := binary.BigEndian.Uint32(packet[end:])
	if word&rtcpEncrypted == 0 {
		return nil, ErrMalformed
	}
	ssrc, index := binary.BigEndian.Uint32(packet[4:]), int64(word&^rtcpEncrypted)
	if !o.senders.fresh(ssrc, index) {
		return nil, ErrReplayed
	}
	o.rtcp.iv(&o.iv, ssrc, index)
	if o.rtcp.aead != nil {
		copy(o.aad[:], packet[:rtcpHeader])
		copy(o.aad[rtcpHeader:], packet[end:])
		var err error
		dst = append(dst[:0], packet[:rtcpHeader]...)
		if dst, err = o.rtcp.aead.Open(dst, nonce(&o.iv), packet[rtcpHeader:end], o.aad[:]); err != nil {
			return nil, ErrForged
		}
	} else {
		if !hmac.Equal(o.rtcpCM.tag(packet[:end+rtcpIndex], nil), packet[end+rtcpIndex:]) {
			return nil, ErrForged
		}
		dst = append(dst[:0], packet[:end]...)
		o.rtcpCM.xor(dst[rtcpHeader:], dst[rtcpHeader:], &o.iv)
	}
	o.senders.add(ssrc, index)
	return dst, nil
}

// nearest returns the packet index closest to newest whose low 16 bits are seq (RFC 3711, section 3.3.1). It is
// negative for a packet that precedes rollover counter 0.
func nearest(newest int64, seq uint16) int64 {
	index := newest&^0xffff | int64(seq)
	switch {
	case index-newest > 1<<15:
		return index - 1<<16
	case newest-index > 1<<15:
		return index + 1<<16
	}
	return index
}

// replayWindow is the size of the replay window in packets. It tolerates 20% reordering over 100 ms in a 30 Mbit/s
// stream, and Firefox's probes.
const replayWindow = 1024

// Window is a replay window that records which recent packets have been received. The zero value is ready to use.
type Window struct {
	newest   int64
	received [replayWindow / 64]uint64 // a bit for each index, modulo replayWindow
}

// Fresh reports whether index has not been received yet. An index older than the window counts as received.
func (w *Window) Fresh(index int64) bool {
	if index > w.newest {
		return true
	}
	return w.newest-index < replayWindow && w.received[index/64%int64(len(w.received))]&(1<<(index%64)) == 0
}

// Add marks a fresh index as received.
func (w *Window) Add(index int64) {
	if index-w.newest >= replayWindow {
		clear(w.received[:])
	} else {
		for i := w.newest + 1; i < index; i++ {
			w.received[i/64%int64(len(w.received))] &^= 1 << (i % 64)
		}
	}
	w.received[index/64%int64(len(w.received))] |= 1 << (index % 64)
	w.newest = max(w.newest, index)
}

// maxSenders limits the SSRCs per client that have RTCP replay protection, which caps the memory at 40 KiB. A client
// uses one or two SSRCs per track, and new ones when it republishes.
const maxSenders = 256

// senders keeps a replay window per SSRC, because clients may use a separate SRTCP index for each (RFC 3711, section
// 3.2.3).
type senders struct {
	bySSRC map[uint32]*sender
	clock  uint64 // counts packets
}

type sender struct {
	window Window
	last   uint64 // value of clock at the sender's latest packet
}

func (s *senders) fresh(ssrc uint32, index int64) bool {
	known := s.bySSRC[ssrc]
	return known == nil || known.window.Fresh(index)
}

// add records an authenticated packet. When the table is full, a new SSRC evicts the least recently used one, whose
// packets an attacker could then replay once. Rejecting the new SSRC instead would cut off a client that has published
// many times.
func (s *senders) add(ssrc uint32, index int64) {
	s.clock++
	known := s.bySSRC[ssrc]
	if known == nil {
		if len(s.bySSRC) == maxSenders {
			s.evict()
		}
		if s.bySSRC == nil {
			s.bySSRC = make(map[uint32]*sender)
		}
		known = new(sender)
		s.bySSRC[ssrc] = known
	}
	known.last = s.clock
	known.window.Add(index)
}

func (s *senders) evict() {
	var victim uint32
	oldest := s.clock
	for ssrc, known := range s.bySSRC {
		if known.last < oldest {
			victim, oldest = ssrc, known.last
		}
	}
	delete(s.bySSRC, victim)
}
