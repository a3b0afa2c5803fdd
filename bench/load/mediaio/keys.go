package mediaio

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"sync"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/crypto/prf"
	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
	"github.com/pion/webrtc/v4"
)

// maxHandshakes limits how many DTLS handshakes Keys remembers for one participant. Each connection to a room uses at
// most two.
const maxHandshakes = 8

// Keys decrypts one participant's incoming media outside pion. It derives the SRTP keys (RFC 5764 section 4.2) from the
// secrets that pion writes to its DTLS key log, and from the server random that Hello extracts from the handshake.
type Keys struct {
	mu      sync.Mutex // guards the next three fields, which pion's goroutines write
	secrets []secret
	servers [][]byte // random values from ServerHello messages
	version int      // incremented when secrets or servers changes

	// The remaining fields are owned by the goroutine that calls Open.
	derived  int // value of version when contexts was last derived
	contexts []*srtp.Context
	bySSRC   map[uint32]*srtp.Context
}

type secret struct{ client, master []byte }

// Configure makes pion write its DTLS secrets to k, and restricts it to the ciphers that Keys supports.
func (k *Keys) Configure(e *webrtc.SettingEngine) {
	e.SetDTLSKeyLogWriter(k)
	e.SetDTLSCipherSuites(dtls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256)
	e.SetSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM)
}

// Write parses one key log line: "CLIENT_RANDOM", the client random and the master secret.
func (k *Keys) Write(line []byte) (int, error) {
	fields := bytes.Fields(line)
	if len(fields) != 3 {
		return 0, errors.New("keys: malformed key log line")
	}
	client, err := hex.DecodeString(string(fields[1]))
	if err != nil {
		return 0, err
	}
	master, err := hex.DecodeString(string(fields[2]))
	if err != nil {
		return 0, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.secrets = append(k.secrets, secret{client, master})
	k.secrets = k.secrets[max(0, len(k.secrets)-maxHandshakes):]
	k.version++
	return len(line), nil
}

// Hello records the server random if the received packet is a DTLS ServerHello.
func (k *Keys) Hello(b []byte) {
	const (
		handshake, serverHello = 22, 2
		kindAt, randomAt       = 13, 13 + 12 + 2 // offsets: record header, then handshake header and version (RFC 6347)
	)
	if len(b) < randomAt+32 || b[0] != handshake || b[kindAt] != serverHello {
		return
	}
	random := bytes.Clone(b[randomAt:][:32])
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.servers {
		if bytes.Equal(s, random) {
			return // a retransmission
		}
	}
	k.servers = append(k.servers, random)
	k.servers = k.servers[max(0, len(k.servers)-maxHandshakes):]
	k.version++
}

// Open decrypts an RTP packet into dst and returns its payload. It fails if the packet is corrupt or was encrypted with
// unknown keys. It must be called from a single goroutine.
func (k *Keys) Open(dst, packet []byte, h *rtp.Header) ([]byte, error) {
	n, err := h.Unmarshal(packet)
	if err != nil {
		return nil, err
	}
	if c := k.bySSRC[h.SSRC]; c != nil {
		out, err := c.DecryptRTP(dst, packet, h)
		if err == nil {
			return payload(out, n, h)
		}
	}
	// It is not known which handshake a stream belongs to, so try every context on its first packet.
	k.refresh()
	for _, c := range k.contexts {
		if c == k.bySSRC[h.SSRC] {
			continue
		}
		if out, err := c.DecryptRTP(dst, packet, h); err == nil {
			k.bySSRC[h.SSRC] = c
			return payload(out, n, h)
		}
	}
	return nil, errors.New("keys: cannot decrypt RTP packet")
}

// OpenRTCP decrypts an RTCP packet into dst. It must be called from the same goroutine as Open.
func (k *Keys) OpenRTCP(dst, packet []byte) ([]byte, error) {
	if c := k.bySSRC[binary.BigEndian.Uint32(packet[4:])]; c != nil {
		return c.DecryptRTCP(dst, packet, nil)
	}
	k.refresh()
	for _, c := range k.contexts {
		if out, err := c.DecryptRTCP(dst, packet, nil); err == nil {
			return out, nil
		}
	}
	return nil, errors.New("keys: cannot decrypt RTCP packet")
}

// payload strips the RTP header and padding (RFC 3550 section 5.1).
func payload(b []byte, header int, h *rtp.Header) ([]byte, error) {
	b = b[header:]
	if !h.Padding {
		return b, nil
	}
	if len(b) == 0 || int(b[len(b)-1]) > len(b) {
		return nil, errors.New("keys: invalid padding")
	}
	return b[:len(b)-int(b[len(b)-1])], nil
}

func (k *Keys) refresh() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.bySSRC == nil {
		k.bySSRC = make(map[uint32]*srtp.Context)
	}
	if k.derived == k.version {
		return
	}
	k.derived, k.contexts = k.version, nil
	for _, s := range k.secrets {
		for _, server := range k.servers {
			config := srtp.Config{Profile: srtp.ProtectionProfileAeadAes128Gcm}
			if config.ExtractSessionKeysFromDTLS(exporter{s, server}, true) != nil {
				continue
			}
			c, err := srtp.CreateContext(config.Keys.RemoteMasterKey, config.Keys.RemoteMasterSalt, config.Profile)
			if err == nil {
				k.contexts = append(k.contexts, c)
			}
		}
	}
}

// exporter derives keying material from the secrets of a handshake (RFC 5705).
type exporter struct {
	secret
	server []byte
}

func (e exporter) ExportKeyingMaterial(label string, _ []byte, length int) ([]byte, error) {
	return prf.PHash(e.master, bytes.Join([][]byte{[]byte(label), e.client, e.server}, nil), length, sha256.New)
}
