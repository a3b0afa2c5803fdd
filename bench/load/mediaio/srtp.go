package mediaio

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
)

// This file implements SRTP with AEAD_AES_128_GCM (RFC 7714). It shares no code with the node, so that a load test also
// checks the node's encryption. It has no replay protection, because the statistics count duplicates.

// Sizes in bytes.
const (
	// RTPHeaderSize excludes CSRCs and extensions.
	RTPHeaderSize  = 12
	rtcpHeaderSize = 8 // the part of a compound packet that is not encrypted
	rtcpIndexSize  = 4
	saltSize       = 12
	keySize        = 16
	tagSize        = 16
)

// Key derivation labels (RFC 3711 section 4.3.1). The label of a salt is that of its key plus 2.
const rtpLabel, rtcpLabel = 0, 3

// rtcpEncrypted is the E flag before the SRTCP index.
const rtcpEncrypted = 1 << 31

var (
	errMalformed = errors.New("srtp: malformed packet")
	errPadding   = errors.New("srtp: invalid padding")
)

// session protects either RTP or RTCP in one direction. It is not safe for concurrent use.
type session struct {
	aead cipher.AEAD
	salt [saltSize]byte
	// Scratch space, which would otherwise escape to the heap.
	nonce      [saltSize]byte
	associated [rtcpHeaderSize + rtcpIndexSize]byte
}

func newSession(masterKey, masterSalt []byte, label byte) (s session, _ error) {
	master, err := aes.NewCipher(masterKey)
	if err != nil {
		return s, err
	}
	derive := func(label byte) []byte {
		block := make([]byte, aes.BlockSize)
		copy(block, masterSalt)
		block[7] ^= label
		master.Encrypt(block, block)
		return block
	}
	copy(s.salt[:], derive(label+2))
	key, err := aes.NewCipher(derive(label))
	if err != nil {
		return s, err
	}
	s.aead, err = cipher.NewGCM(key)
	return s, err
}

// nonceFor returns the IV of a packet, whose index has at most 48 bits (RFC 7714 sections 8.1 and 9.1).
func (s *session) nonceFor(ssrc uint32, index uint64) []byte {
	be := binary.BigEndian
	be.PutUint32(s.nonce[:], be.Uint32(s.salt[:])^ssrc>>16)
	be.PutUint64(s.nonce[4:], be.Uint64(s.salt[4:])^uint64(ssrc)<<48^index)
	return s.nonce[:]
}

// packetIndex returns the index with the given sequence number that is closest to a stream's newest, but not negative
// (RFC 3711 section 3.3.1).
func packetIndex(newest uint64, seq uint16) uint64 {
	index := int64(newest) + int64(int16(seq-uint16(newest)))
	if index < 0 {
		return uint64(seq)
	}
	return uint64(index)
}

// headerSize returns the size of an RTP header with its CSRCs and extensions. It may exceed the size of the packet.
func headerSize(packet []byte) int {
	size := RTPHeaderSize + 4*int(packet[0]&15)
	if packet[0]&0x10 == 0 {
		return size
	}
	if len(packet) < size+4 {
		return size + 4
	}
	return size + 4 + 4*int(binary.BigEndian.Uint16(packet[size+2:]))
}

// sealRTP encrypts a packet in place. Its capacity should leave room for the tag.
func (s *session) sealRTP(packet []byte, index uint64) []byte {
	n, ssrc := headerSize(packet), binary.BigEndian.Uint32(packet[8:])
	return s.aead.Seal(packet[:n], s.nonceFor(ssrc, index), packet[n:], packet[:n])
}

// openRTP decrypts the payload of a packet for which IsMedia is true into dst[:0], and strips its padding (RFC 3550
// section 5.1).
func (s *session) openRTP(dst, packet []byte, index uint64) ([]byte, error) {
	n, ssrc := headerSize(packet), binary.BigEndian.Uint32(packet[8:])
	if n > len(packet) {
		return nil, errMalformed
	}
	b, err := s.aead.Open(dst[:0], s.nonceFor(ssrc, index), packet[n:], packet[:n])
	if padded := packet[0]&0x20 != 0; err != nil || !padded {
		return b, err
	}
	if len(b) == 0 || int(b[len(b)-1]) > len(b) {
		return nil, errPadding
	}
	return b[:len(b)-int(b[len(b)-1])], nil
}

// sealRTCP encrypts a compound packet into dst[:0].
func (s *session) sealRTCP(dst, packet []byte, index uint32) []byte {
	copy(s.associated[:], packet[:rtcpHeaderSize])
	binary.BigEndian.PutUint32(s.associated[rtcpHeaderSize:], index|rtcpEncrypted)
	nonce := s.nonceFor(binary.BigEndian.Uint32(packet[4:]), uint64(index))
	dst = s.aead.Seal(append(dst[:0], packet[:rtcpHeaderSize]...), nonce, packet[rtcpHeaderSize:], s.associated[:])
	return append(dst, s.associated[rtcpHeaderSize:]...)
}

// openRTCP decrypts a compound packet into dst[:0]. WebRTC does not allow unencrypted ones (RFC 8827 section 6.5).
func (s *session) openRTCP(dst, packet []byte) ([]byte, error) {
	end := len(packet) - rtcpIndexSize
	if end < rtcpHeaderSize+tagSize {
		return nil, errMalformed
	}
	copy(s.associated[:], packet[:rtcpHeaderSize])
	copy(s.associated[rtcpHeaderSize:], packet[end:])
	index := binary.BigEndian.Uint32(packet[end:]) &^ rtcpEncrypted
	nonce := s.nonceFor(binary.BigEndian.Uint32(packet[4:]), uint64(index))
	return s.aead.Open(append(dst[:0], packet[:rtcpHeaderSize]...), nonce, packet[rtcpHeaderSize:end], s.associated[:])
}
