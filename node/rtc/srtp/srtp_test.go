package srtp

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var profiles = map[string]Profile{"GCM": AEADAES128GCM, "CM": AES128CMSHA1_80}

// material returns arbitrary key material for the profile.
func material(p Profile) []byte {
	b := make([]byte, p.KeyMaterial())
	for i := range b {
		b[i] = byte(i*7 + 1)
	}
	return b
}

// failer is implemented by tests, benchmarks and rapid properties.
type failer interface {
	Helper()
	Fatal(...any)
}

// pair returns a Sealer and an Opener with the same keys.
func pair(t failer, p Profile) (*Sealer, *Opener) {
	t.Helper()
	_, server, err := p.Split(material(p))
	if err != nil {
		t.Fatal(err)
	}
	s, err := NewSealer(p, server)
	if err != nil {
		t.Fatal(err)
	}
	o, err := NewOpener(p, server)
	if err != nil {
		t.Fatal(err)
	}
	return s, o
}

// header returns an RTP header without CSRCs or extensions, with spare capacity for a payload.
func header(ssrc uint32, seq uint16) []byte {
	b := make([]byte, rtpHeader, 1500)
	b[0], b[1] = 0x80, 96
	binary.BigEndian.PutUint16(b[2:], seq)
	binary.BigEndian.PutUint32(b[8:], ssrc)
	return b
}

func TestSplit(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			m := material(p)
			client, server, err := p.Split(m)
			if err != nil {
				t.Fatal(err)
			}
			equal(t, "order", slices.Concat(client.Key, server.Key, client.Salt, server.Salt), m)
			if _, _, err := p.Split(m[1:]); err == nil {
				t.Error("takes too little material")
			}
			if _, err := NewSealer(p, Keys{client.Key, client.Salt[1:]}); err == nil {
				t.Error("a sealer takes a short salt")
			}
			if _, err := NewOpener(p, Keys{client.Key[1:], client.Salt}); err == nil {
				t.Error("an opener takes a short key")
			}
		})
	}
	unknown := Profile(2)
	if _, _, err := unknown.Split(nil); err == nil || unknown.KeyMaterial() != 0 {
		t.Error("splits for an unknown profile")
	}
	if _, err := NewSealer(unknown, Keys{}); err == nil {
		t.Error("seals with an unknown profile")
	}
}

// A packet can start at any offset in dst. It can be encrypted and decrypted either in place or with a separate buffer.
func TestBufferLayouts(t *testing.T) {
	payload := bytes.Repeat([]byte("payload "), 40)
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			plain := append(header(1, 1), payload...)
			apart := s.RTP(append([]byte("framing"), plain[:rtpHeader]...), 7, payload, new(Outgoing))
			if len(apart) != 7+len(plain)+s.Overhead() || string(apart[:7]) != "framing" {
				t.Fatalf("%d bytes", len(apart))
			}
			sealed := apart[7:]
			full := slices.Clip(slices.Clone(plain)) // no spare capacity for the tag
			equal(t, "no room", s.RTP(full[:rtpHeader], 0, full[rtpHeader:], new(Outgoing)), sealed)
			inPlace := append(header(1, 1), payload...)
			equal(t, "sealed in place", s.RTP(inPlace[:rtpHeader], 0, inPlace[rtpHeader:], new(Outgoing)), sealed)
			if bytes.Equal(inPlace, plain) {
				t.Error("sealing in place leaves the plain payload")
			}

			for where, dst := range map[string][]byte{"new": nil, "buffer": make([]byte, 9, 1500), "in place": sealed} {
				opened, err := o.RTP(dst, sealed, rtpHeader, new(Incoming))
				if err != nil {
					t.Fatalf("%s: %v", where, err)
				}
				equal(t, where, opened, plain)
				sealed = s.RTP(header(1, 1), 0, payload, new(Outgoing))
			}
		})
	}
}

// A packet with any modification is rejected, and the state of its SSRC is unchanged.
func TestForged(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			var out Outgoing
			var in Incoming
			open := func(seq uint16) {
				t.Helper()
				if _, err := o.RTP(nil, s.RTP(header(1, seq), 0, []byte("payload"), &out), rtpHeader, &in); err != nil {
					t.Fatalf("%d: %v", seq, err)
				}
			}
			open(7)
			sealed := s.RTP(header(1, 8), 0, []byte("payload"), &out)
			known := in
			for bit := range len(sealed) * 8 {
				forged := slices.Clone(sealed)
				forged[bit/8] ^= 1 << (bit % 8)
				if _, err := o.RTP(nil, forged, rtpHeader, &in); err == nil {
					t.Fatalf("opened with bit %d changed", bit)
				}
			}
			for n := range sealed {
				if _, err := o.RTP(nil, sealed[:n], rtpHeader, &in); err == nil {
					t.Fatalf("opened %d bytes of %d", n, len(sealed))
				}
			}
			for _, headerLen := range []int{-1, 0, rtpHeader - 1, len(sealed), 1 << 40} {
				if _, err := o.RTP(nil, sealed, headerLen, &in); err == nil {
					t.Fatalf("opened with a header of %d bytes", headerLen)
				}
			}
			if in != known {
				t.Error("forged packets changed the SSRC's state")
			}
			open(8)
		})
	}
}

func TestForgedRTCP(t *testing.T) {
	packet := unhex("80c90001 00000007 81ce0002 00000007 00000001")
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			sealed := s.RTCP(nil, packet)
			for bit := range len(sealed) * 8 {
				forged := slices.Clone(sealed)
				forged[bit/8] ^= 1 << (bit % 8)
				if _, err := o.RTCP(nil, forged); err == nil {
					t.Fatalf("opened with bit %d changed", bit)
				}
			}
			for n := range sealed {
				if _, err := o.RTCP(nil, sealed[:n]); err == nil {
					t.Fatalf("opened %d bytes of %d", n, len(sealed))
				}
			}
			if len(o.senders.bySSRC) != 0 {
				t.Error("forged packets left an SSRC")
			}
			opened, err := o.RTCP(nil, sealed)
			if err != nil {
				t.Fatal(err)
			}
			equal(t, "opened", opened, packet)
			if _, err := o.RTCP(nil, sealed); !errors.Is(err, ErrReplayed) {
				t.Errorf("again: %v", err)
			}
			again := s.RTCP([]byte("before"), packet)
			if opened, err = o.RTCP(again[6:], again[6:]); err != nil {
				t.Fatal(err)
			}
			equal(t, "opened in place", opened, packet)
		})
	}
}

// The SRTCP index must not repeat, so the Sealer stops after the last value.
func TestRTCPIndexExhaustion(t *testing.T) {
	packet := unhex("80c90001 00000007")
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			s.next = 1<<31 - 1
			if _, err := o.RTCP(nil, s.RTCP(nil, packet)); err != nil {
				t.Fatal(err)
			}
			if more := s.RTCP(nil, packet); len(more) != 0 {
				t.Errorf("sealed %x after the last index", more)
			}
			if short := s.RTCP(nil, packet[:7]); len(short) != 0 {
				t.Errorf("sealed %x", short)
			}
		})
	}
}

// Subscribers encrypt RTP concurrently, interleaved with RTCP.
func TestConcurrentSealing(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			const streams, packets = 4, 200
			var sealed, control [streams][][]byte
			var wg sync.WaitGroup
			for i := range streams {
				wg.Go(func() {
					var out Outgoing
					for seq := range packets {
						sealed[i] = append(sealed[i], s.RTP(header(uint32(i), uint16(seq)), 0, []byte("payload"), &out))
						control[i] = append(control[i], s.RTCP(nil, []byte{0x80, 0xc9, 0, 1, 0, 0, 0, byte(i)}))
					}
				})
			}
			wg.Wait()
			for i := range streams {
				var in Incoming
				for n := range packets {
					if _, err := o.RTP(nil, sealed[i][n], rtpHeader, &in); err != nil {
						t.Fatal(err)
					}
					if _, err := o.RTCP(nil, control[i][n]); err != nil {
						t.Fatal(err)
					}
				}
			}
		})
	}
}
