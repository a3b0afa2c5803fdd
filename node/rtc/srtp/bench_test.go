package srtp

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/pion/rtp"
)

func TestNoAllocations(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector allocates")
	}
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			var out Outgoing
			var in Incoming
			payload, head := make([]byte, 1150), header(1, 0)
			opened := make([]byte, 0, 1500)
			seq := uint16(0)
			if n := testing.AllocsPerRun(1000, func() {
				seq++
				binary.BigEndian.PutUint16(head[2:], seq)
				sealed := s.RTP(head, 0, payload, &out)
				if _, err := o.RTP(opened, sealed, rtpHeader, &in); err != nil {
					t.Fatal(err)
				}
			}); n != 0 {
				t.Errorf("%v allocations for each RTP packet", n)
			}
			report, sealed := make([]byte, 60), make([]byte, 0, 100)
			if n := testing.AllocsPerRun(1000, func() {
				if _, err := o.RTCP(opened, s.RTCP(sealed, report)); err != nil {
					t.Fatal(err)
				}
			}); n != 0 {
				t.Errorf("%v allocations for each RTCP packet", n)
			}
		})
	}
}

// bench runs f for both profiles with an audio and a video packet.
func bench(b *testing.B, f func(b *testing.B, p Profile, payload []byte)) {
	for _, name := range []string{"GCM", "CM"} {
		for _, size := range []int{100, 1150} {
			b.Run(fmt.Sprintf("%s/%d", name, size), func(b *testing.B) {
				b.SetBytes(int64(size))
				b.ReportAllocs()
				f(b, profiles[name], make([]byte, size))
			})
		}
	}
}

func BenchmarkSeal(b *testing.B) {
	bench(b, func(b *testing.B, p Profile, payload []byte) {
		s, _ := pair(b, p)
		var out Outgoing
		head, seq := header(1, 0), uint16(0)
		for b.Loop() {
			seq++
			binary.BigEndian.PutUint16(head[2:], seq)
			s.RTP(head, 0, payload, &out)
		}
	})
}

func BenchmarkSealPion(b *testing.B) {
	bench(b, func(b *testing.B, p Profile, payload []byte) {
		c := pionContext(b, p)
		var h rtp.Header
		plain, sealed, seq := append(header(1, 0), payload...), make([]byte, 0, 1500), uint16(0)
		for b.Loop() {
			seq++
			binary.BigEndian.PutUint16(plain[2:], seq)
			if _, err := c.EncryptRTP(sealed, plain, &h); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// manySealed returns packets to decrypt in order. Each pass over them needs a new Incoming.
func manySealed(b *testing.B, p Profile, payload []byte) [][]byte {
	s, _ := pair(b, p)
	var out Outgoing
	sealed := make([][]byte, 1000)
	for i := range sealed {
		sealed[i] = s.RTP(header(1, uint16(i)), 0, payload, &out)
	}
	return sealed
}

func BenchmarkOpen(b *testing.B) {
	bench(b, func(b *testing.B, p Profile, payload []byte) {
		_, o := pair(b, p)
		sealed, opened := manySealed(b, p, payload), make([]byte, 0, 1500)
		var in Incoming
		for i := 0; b.Loop(); i++ {
			if i%len(sealed) == 0 {
				in = Incoming{}
			}
			if _, err := o.RTP(opened, sealed[i%len(sealed)], rtpHeader, &in); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func BenchmarkOpenPion(b *testing.B) {
	bench(b, func(b *testing.B, p Profile, payload []byte) {
		c := pionContext(b, p)
		sealed, opened := manySealed(b, p, payload), make([]byte, 0, 1500)
		var h rtp.Header
		for i := 0; b.Loop(); i++ {
			if i%len(sealed) == 0 {
				c = pionContext(b, p) // once per 1,000 packets, as pion cannot reset a single SSRC
			}
			if _, err := c.DecryptRTP(opened, sealed[i%len(sealed)], &h); err != nil {
				b.Fatal(err)
			}
		}
	})
}
