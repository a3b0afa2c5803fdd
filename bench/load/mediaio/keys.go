package mediaio

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/prf"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/idmap"
)

var errNoKeys = errors.New("keys: the DTLS handshake has not finished")

// Keys holds the SRTP keys of one peer connection, which must be the DTLS client. It derives them (RFC 5764 section
// 4.2) from the secret that pion writes to its key log, and from the server random that Hello extracts.
type Keys struct {
	serverRandom atomic.Pointer[[32]byte]
	derived      atomic.Bool // the sessions are set
	// The goroutine that calls Open owns the incoming sessions, and newest.
	rtpIn, rtcpIn   session
	newest          idmap.Map[uint64] // packet index by SSRC
	rtpOut, rtcpOut session
}

// Configure makes pion write its DTLS secret to k, and restricts it to the ciphers that Keys supports.
func (k *Keys) Configure(e *webrtc.SettingEngine) {
	e.SetDTLSKeyLogWriter(k)
	e.SetDTLSCipherSuites(dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)
	e.SetSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM)
}

// Write parses one key log line: "CLIENT_RANDOM", the client random and the master secret.
func (k *Keys) Write(line []byte) (int, error) {
	fields, server := bytes.Fields(line), k.serverRandom.Load()
	if len(fields) != 3 || server == nil || k.derived.Load() {
		return 0, errors.New("keys: malformed or unexpected key log line")
	}
	client, clientErr := hex.DecodeString(string(fields[1]))
	master, masterErr := hex.DecodeString(string(fields[2]))
	seed := slices.Concat([]byte("EXTRACTOR-dtls_srtp"), client, server[:]) // RFC 5705 section 4
	material, err := prf.PHash(master, seed, 2*(keySize+saltSize), sha256.New)
	if err := errors.Join(clientErr, masterErr, err); err != nil {
		return 0, err
	}
	keys, salts := material[:2*keySize], material[2*keySize:] // the client's come first
	var errs [4]error
	k.rtpOut, errs[0] = newSession(keys[:keySize], salts[:saltSize], rtpLabel)
	k.rtcpOut, errs[1] = newSession(keys[:keySize], salts[:saltSize], rtcpLabel)
	k.rtpIn, errs[2] = newSession(keys[keySize:], salts[saltSize:], rtpLabel)
	k.rtcpIn, errs[3] = newSession(keys[keySize:], salts[saltSize:], rtcpLabel)
	err = errors.Join(errs[:]...)
	k.derived.Store(err == nil)
	return len(line), err
}

// Hello records the server random if the received packet is a DTLS ServerHello.
func (k *Keys) Hello(b []byte) {
	const (
		handshake, serverHello = 22, 2
		kindAt, randomAt       = 13, 13 + 12 + 2 // offsets: record header, then handshake header and version (RFC 6347)
	)
	if len(b) >= randomAt+32 && b[0] == handshake && b[kindAt] == serverHello {
		k.serverRandom.Store(new([32]byte(b[randomAt:])))
	}
}

// Open decrypts a packet for which IsMedia is true into dst, and returns its payload. It fails if the packet is corrupt
// or was encrypted with other keys. It must be called from a single goroutine.
func (k *Keys) Open(dst, packet []byte) ([]byte, error) {
	if !k.derived.Load() {
		return nil, errNoKeys
	}
	ssrc, seq := binary.BigEndian.Uint32(packet[8:]), binary.BigEndian.Uint16(packet[2:])
	newest := k.newest.Get(ssrc)
	index := packetIndex(newest, seq)
	payload, err := k.rtpIn.openRTP(dst, packet, index)
	if err == nil && index > newest {
		k.newest.Set(ssrc, index)
	}
	return payload, err
}

// OpenRTCP decrypts an RTCP packet into dst. It must be called from the same goroutine as Open.
func (k *Keys) OpenRTCP(dst, packet []byte) ([]byte, error) {
	if !k.derived.Load() {
		return nil, errNoKeys
	}
	return k.rtcpIn.openRTCP(dst, packet)
}
