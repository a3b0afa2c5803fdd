// Package srtp encrypts and authenticates RTP and RTCP (RFC 3711) with keys from a DTLS handshake (RFC 5764). It
// implements the two profiles that browsers and this node have in common: AES-GCM (RFC 7714), and AES in counter mode
// with HMAC-SHA1.
//
// Each client has one Sealer and one Opener. The caller keeps the per-SSRC state in an Outgoing or an Incoming, so that
// a client's subscribers can encrypt concurrently without a shared lock. Processing a packet does not allocate.
package srtp

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"hash"
)

// Profile is an SRTP protection profile, numbered as in the DTLS use_srtp extension (RFC 5764, section 4.1.2).
type Profile uint16

const (
	// AES128CMSHA1_80 is AES in counter mode with HMAC-SHA1, which every WebRTC client supports (RFC 5764).
	AES128CMSHA1_80 Profile = 0x0001
	// AEADAES128GCM is AES-GCM (RFC 7714), which needs a fraction of the CPU time of AES128CMSHA1_80.
	AEADAES128GCM Profile = 0x0007
)

// Key, salt and tag lengths in bytes. They apply to both profiles unless the name has a CM or GCM suffix.
const (
	keyLen     = 16
	authKeyLen = 20 // HMAC-SHA1
	saltLenCM  = 14
	saltLenGCM = 12
	tagLenCM   = 10
	tagLenGCM  = 16
)

// saltLen returns the salt length in bytes, or 0 for an unknown profile.
func (p Profile) saltLen() int {
	switch p {
	case AES128CMSHA1_80:
		return saltLenCM
	case AEADAES128GCM:
		return saltLenGCM
	}
	return 0
}

// KeyMaterial returns how many bytes to read from the DTLS exporter, or 0 for an unknown profile.
func (p Profile) KeyMaterial() int {
	if p.saltLen() == 0 {
		return 0
	}
	return 2 * (keyLen + p.saltLen())
}

// Keys are the master key and the master salt of one direction.
type Keys struct{ Key, Salt []byte }

// Split returns the keys of the DTLS client and server (RFC 5764, section 4.2). The results alias material.
func (p Profile) Split(material []byte) (client, server Keys, err error) {
	if n := p.KeyMaterial(); n == 0 || len(material) != n {
		return client, server, fmt.Errorf("srtp: invalid key material length %d for profile %#04x", len(material), uint16(p))
	}
	keys, salts := material[:2*keyLen], material[2*keyLen:]
	client = Keys{keys[:keyLen:keyLen], salts[:p.saltLen():p.saltLen()]}
	server = Keys{keys[keyLen:], salts[p.saltLen():]}
	return client, server, nil
}

// Key derivation labels for RTP (RFC 3711, section 4.3.1). Add labelRTCP to get the RTCP labels.
const (
	labelKey  = 0
	labelAuth = 1
	labelSalt = 2
	labelRTCP = 3
)

// session holds the RTP or RTCP session keys for one direction. It is safe for concurrent use.
type session struct {
	saltHi, saltLo uint64       // the salt, aligned for use in iv
	aead           cipher.AEAD  // nil in AES128CMSHA1_80
	block          cipher.Block // block and authKey are used only by AES128CMSHA1_80
	authKey        []byte
}

func newSessions(p Profile, k Keys) (rtp, rtcp *session, err error) {
	if p.saltLen() == 0 || len(k.Key) != keyLen || len(k.Salt) != p.saltLen() {
		return nil, nil, fmt.Errorf("srtp: invalid master key length %d or salt length %d for profile %#04x", len(k.Key), len(k.Salt), uint16(p))
	}
	master, err := aes.NewCipher(k.Key)
	if err != nil {
		return nil, nil, err
	}
	var of [2]*session
	for i := range of {
		label := byte(i * labelRTCP)
		of[i], err = newSession(p,
			derive(master, k.Salt, label+labelKey, keyLen),
			derive(master, k.Salt, label+labelAuth, authKeyLen),
			derive(master, k.Salt, label+labelSalt, p.saltLen()))
		if err != nil {
			return nil, nil, err
		}
	}
	return of[0], of[1], nil
}

func newSession(p Profile, key, authKey, salt []byte) (*session, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	var padded [aes.BlockSize]byte
	s := &session{}
	if p == AEADAES128GCM {
		copy(padded[2:], salt)
		if s.aead, err = cipher.NewGCM(block); err != nil {
			return nil, err
		}
	} else {
		copy(padded[:], salt)
		s.block, s.authKey = block, authKey
	}
	s.saltHi, s.saltLo = binary.BigEndian.Uint64(padded[:]), binary.BigEndian.Uint64(padded[8:])
	return s, nil
}

// derive returns n bytes of a session key. A salt of 12 bytes is padded to 14 (RFC 7714, section 11).
func derive(master cipher.Block, salt []byte, label byte, n int) []byte {
	var iv [aes.BlockSize]byte
	copy(iv[:], salt)
	iv[7] ^= label
	out := make([]byte, n)
	cipher.NewCTR(master, iv[:]).XORKeyStream(out, out)
	return out
}

func (s *session) overhead() int {
	if s.aead != nil {
		return tagLenGCM
	}
	return tagLenCM
}

// iv writes the first counter block for AES128CMSHA1_80 (RFC 3711, section 4.1.1). Bytes 2 to 13 are also the nonce for
// AEADAES128GCM (RFC 7714, sections 8.1 and 9.1), because the SSRC and index are at the same position in both. Only the
// low 48 bits of the index are used.
func (s *session) iv(dst *[aes.BlockSize]byte, ssrc uint32, index int64) {
	binary.BigEndian.PutUint64(dst[:], s.saltHi^uint64(ssrc))
	binary.BigEndian.PutUint64(dst[8:], s.saltLo^uint64(index)<<16)
}

// nonce returns the part of an IV that AES-GCM uses.
func nonce(iv *[aes.BlockSize]byte) []byte { return iv[2 : 2+saltLenGCM] }

// counterMode implements AES-CTR without allocating, unlike cipher.NewCTR. It is not safe for concurrent use.
type counterMode struct {
	session *session
	mac     hash.Hash
	sum     [sha1.Size]byte
	suffix  [4]byte
	stream  [8 * aes.BlockSize]byte
}

// newCounterMode returns nil for a session in AEADAES128GCM.
func newCounterMode(s *session) *counterMode {
	if s.aead != nil {
		return nil
	}
	return &counterMode{session: s, mac: hmac.New(sha1.New, s.authKey)}
}

// xor encrypts or decrypts at most 1 MiB: the last 16 bits of iv count the blocks.
func (c *counterMode) xor(dst, src []byte, iv *[aes.BlockSize]byte) {
	for block := 0; len(src) > 0; {
		n := min(len(src), len(c.stream))
		for at := 0; at < n; at += aes.BlockSize {
			b := c.stream[at : at+aes.BlockSize]
			copy(b, iv[:])
			binary.BigEndian.PutUint16(b[aes.BlockSize-2:], uint16(block))
			c.session.block.Encrypt(b, b)
			block++
		}
		subtle.XORBytes(dst, src[:n], c.stream[:n])
		dst, src = dst[n:], src[n:]
	}
}

// tagRTP authenticates a packet and its rollover counter (RFC 3711, section 4.2).
func (c *counterMode) tagRTP(packet []byte, index int64) []byte {
	binary.BigEndian.PutUint32(c.suffix[:], uint32(index>>16))
	return c.tag(packet, c.suffix[:])
}

// tag returns the authentication tag over packet and suffix. The result is valid until the next call.
func (c *counterMode) tag(packet, suffix []byte) []byte {
	c.mac.Reset()
	c.mac.Write(packet)
	c.mac.Write(suffix)
	return c.mac.Sum(c.sum[:0])[:tagLenCM]
}
