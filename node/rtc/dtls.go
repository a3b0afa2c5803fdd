package rtc

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"hash"
	"slices"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/prf"
	"github.com/pion/dtls/v3/pkg/protocol/extension"
	"github.com/pion/dtls/v3/pkg/protocol/handshake"

	"maille/node/rtc/srtp"
)

// hello holds the fields of a ServerHello that are needed to derive keys.
type hello struct {
	received, own bool // own is true if the node is the DTLS server
	random        [handshake.RandomLength]byte
	suite         dtls.CipherSuiteID
	profile       srtp.Profile // 0 when none was negotiated
}

func helloOf(m *handshake.MessageServerHello, own bool) hello {
	h := hello{received: true, own: own, random: m.Random.MarshalFixed()}
	if m.CipherSuiteID != nil {
		h.suite = dtls.CipherSuiteID(*m.CipherSuiteID)
	}
	for _, e := range m.Extensions {
		if e, ok := e.(*extension.UseSRTP); ok {
			for _, p := range e.ProtectionProfiles {
				if h.profile == 0 && srtp.Profile(p).KeyMaterial() > 0 {
					h.profile = srtp.Profile(p)
				}
			}
		}
	}
	return h
}

// suiteParams returns the key length in bytes and the PRF hash (RFC 5246 section 5, RFC 5289) for the two cipher suites
// that harden allows.
func (h *hello) suiteParams() (keyBytes int, prfHash func() hash.Hash) {
	if h.suite == dtls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 {
		return 32, sha512.New384
	}
	return 16, sha256.New
}

// srtpKeys exports the SRTP keys of a handshake (RFC 5705 section 4, without context; RFC 5764 section
// 4.2).
func (h *hello) srtpKeys(secret, clientRandom []byte) ([]byte, error) {
	seed := slices.Concat([]byte("EXTRACTOR-dtls_srtp"), clientRandom, h.random[:])
	_, prfHash := h.suiteParams()
	return prf.PHash(secret, seed, h.profile.KeyMaterial(), prfHash)
}

// DTLS 1.2 records (RFC 6347 section 4.1) under AES-GCM (RFC 5288 section 3).
const (
	recordHeader     = 13
	typeChangeCipher = 20 // the lowest content type
	typeAlert        = 21
	typeHandshake    = 22
	typeData         = 23 // the highest content type without extensions
	saltBytes        = 4
	nonceBytes       = 8 // explicit nonce, which precedes the ciphertext
	tagBytes         = 16
)

// records decrypts the records of one direction. It is not safe for concurrent use.
type records struct {
	aead   cipher.AEAD
	window srtp.Window // replay window of authenticated records

	// These buffers are fields because open passes them to an interface method, so local variables would be
	// heap-allocated for every record.
	nonce [saltBytes + nonceBytes]byte // starts with the salt
	ad    [recordHeader]byte
	plain []byte
}

// newRecords returns nil for a key of the wrong length.
func newRecords(key, salt []byte) *records {
	b, err := aes.NewCipher(key)
	if err != nil {
		return nil
	}
	a, err := cipher.NewGCM(b)
	if err != nil {
		return nil
	}
	r := &records{aead: a}
	copy(r.nonce[:saltBytes], salt)
	return r
}

// open decrypts a record. The result is valid until the next call. It returns false if there are no keys yet, or if the
// record is unencrypted, forged, replayed or older than the replay window.
func (r *records) open(rec []byte) ([]byte, bool) {
	if r == nil || len(rec) < recordHeader+nonceBytes+tagBytes || epoch(rec) != 1 {
		return nil, false
	}
	number := int64(binary.BigEndian.Uint64(rec[3:]) & (1<<48 - 1))
	if !r.window.Fresh(number) {
		return nil, false
	}
	sealed := rec[recordHeader+nonceBytes:]
	copy(r.nonce[saltBytes:], rec[recordHeader:])
	copy(r.ad[:], rec[3:11]) // epoch and sequence number
	copy(r.ad[8:], rec[:3])  // type and version
	binary.BigEndian.PutUint16(r.ad[11:], uint16(len(sealed)-tagBytes))
	plain, err := r.aead.Open(r.plain[:0], r.nonce[:], sealed, r.ad[:])
	if err != nil {
		return nil, false
	}
	r.plain = plain
	r.window.Add(number)
	return plain, true
}

// isDTLS distinguishes DTLS records from the other packets on the connection (RFC 7983 section 7).
func isDTLS(b []byte) bool { return len(b) > 0 && b[0] >= typeChangeCipher && b[0] < 64 }

// split returns the first record of a datagram and the remaining bytes. ok is false if there is no complete record.
func split(b []byte) (rec, rest []byte, ok bool) {
	if len(b) < recordHeader {
		return nil, nil, false
	}
	n := recordHeader + int(binary.BigEndian.Uint16(b[11:]))
	if n > len(b) {
		return nil, nil, false
	}
	return b[:n], b[n:], true
}

// epoch returns a record's epoch: 0 for plaintext and 1 for encrypted records, since there is no renegotiation.
func epoch(rec []byte) uint16 { return binary.BigEndian.Uint16(rec[3:]) }
