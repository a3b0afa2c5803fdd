package srtp

import (
	"encoding/binary"
	"testing"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// pionContext returns a pion SRTP context with the same keys that pair uses.
func pionContext(t failer, p Profile) *srtp.Context {
	t.Helper()
	_, k, err := p.Split(material(p))
	if err != nil {
		t.Fatal(err)
	}
	c, err := srtp.CreateContext(k.Key, k.Salt, srtp.ProtectionProfile(p),
		srtp.SRTPReplayProtection(replayWindow), srtp.SRTCPReplayProtection(replayWindow))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// drawHeader draws an RTP header with CSRCs and extensions.
func drawHeader(t *rapid.T, ssrc uint32, seq uint16) []byte {
	h := rtp.Header{
		Version: 2, Marker: rapid.Bool().Draw(t, "marker"), PayloadType: uint8(rapid.IntRange(0, 127).Draw(t, "type")),
		SequenceNumber: seq, Timestamp: rapid.Uint32().Draw(t, "timestamp"), SSRC: ssrc,
		CSRC: rapid.SliceOfN(rapid.Uint32(), 0, 15).Draw(t, "CSRCs"),
	}
	for id := range uint8(rapid.IntRange(0, 5).Draw(t, "extensions")) {
		if err := h.SetExtension(id+1, rapid.SliceOfN(rapid.Byte(), 1, 16).Draw(t, "extension")); err != nil {
			t.Fatal(err)
		}
	}
	b, err := h.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// This package and pion produce identical ciphertext, and each decrypts the other's packets.
func TestPionRTP(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				s, o := pair(t, p)
				sender, receiver := pionContext(t, p), pionContext(t, p)
				ssrc, seq := rapid.Uint32().Draw(t, "SSRC"), rapid.Uint16().Draw(t, "first")
				var out Outgoing
				var in Incoming
				for range rapid.IntRange(1, 12).Draw(t, "packets") {
					head := drawHeader(t, ssrc, seq)
					payload := rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "payload")
					plain := append(append([]byte(nil), head...), payload...)

					theirs, err := sender.EncryptRTP(nil, plain, nil)
					if err != nil {
						t.Fatal(err)
					}
					ours := s.RTP(append([]byte(nil), head...), 0, payload, &out)
					if string(ours) != string(theirs) {
						t.Fatalf("%d sealed:\nours   %x\ntheirs %x", seq, ours, theirs)
					}
					opened, err := receiver.DecryptRTP(nil, ours, nil)
					if err != nil || string(opened) != string(plain) {
						t.Fatalf("pion opens %d: %v", seq, err)
					}
					opened, err = o.RTP(nil, theirs, len(head), &in)
					if err != nil || string(opened) != string(plain) {
						t.Fatalf("opens %d of pion: %v", seq, err)
					}
					seq += uint16(rapid.IntRange(1, 20000).Draw(t, "step"))
				}
			})
		})
	}
}

func TestPionRTCP(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				s, o := pair(t, p)
				sender, receiver := pionContext(t, p), pionContext(t, p)
				for range rapid.IntRange(1, 12).Draw(t, "packets") {
					words := rapid.IntRange(1, 60).Draw(t, "words")
					plain := rapid.SliceOfN(rapid.Byte(), 4*words+4, 4*words+4).Draw(t, "packet")
					plain[0], plain[1] = 0x80, 201
					binary.BigEndian.PutUint16(plain[2:], uint16(words))
					binary.BigEndian.PutUint32(plain[4:], rapid.Uint32Range(1, 3).Draw(t, "SSRC"))

					opened, err := receiver.DecryptRTCP(nil, s.RTCP(nil, plain), nil)
					if err != nil || string(opened) != string(plain) {
						t.Fatalf("pion opens %x: %x, %v", plain, opened, err)
					}
					theirs, err := sender.EncryptRTCP(nil, plain, nil)
					if err != nil {
						t.Fatal(err)
					}
					opened, err = o.RTCP(nil, theirs)
					if err != nil || string(opened) != string(plain) {
						t.Fatalf("opens %x of pion: %x, %v", plain, opened, err)
					}
				}
			})
		})
	}
}

// Packets are reordered and lost around a rollover, in both directions. A packet that precedes the first one is
// dropped, and later packets still decrypt.
func TestPionRollover(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			sender, receiver := pionContext(t, p), pionContext(t, p)
			var out Outgoing
			var in Incoming
			exchange := func(seq uint16) {
				t.Helper()
				if _, err := receiver.DecryptRTP(nil, s.RTP(header(1, seq), 0, []byte("payload"), &out), nil); err != nil {
					t.Fatalf("pion opens %d: %v", seq, err)
				}
				theirs, err := sender.EncryptRTP(nil, append(header(1, seq), "payload"...), nil)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := o.RTP(nil, theirs, rtpHeader, &in); err != nil {
					t.Fatalf("opens %d of pion: %v", seq, err)
				}
			}
			exchange(3)
			if _, err := receiver.DecryptRTP(nil, s.RTP(header(1, 65534), 0, []byte("payload"), &out), nil); err == nil {
				t.Error("pion opens a packet from before the first")
			}
			for _, seq := range []uint16{4, 30000, 60000, 65530, 65533, 2, 65535, 65532, 0, 1000, 65531, 1, 30000, 60000, 5, 65000} {
				exchange(seq)
			}
		})
	}
}
