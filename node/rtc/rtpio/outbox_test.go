package rtpio

import (
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay/udp"
)

// For any packet sizes, splitting the trains yields the original packets, and every train is valid for the kernel: all
// of its packets except the last have the same size.
func TestTrainsKeepPackets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.OneOf(rapid.IntRange(40, 1500), rapid.SampledFrom([]int{100, 1150, 1151}))
		c := new(chunk)
		var want, got []int
		for _, n := range rapid.SliceOfN(size, 1, 100).Draw(t, "sizes") {
			if c.n+packetReserve > chunkBytes || c.trains == chunkTrains {
				break
			}
			for i := range n {
				c.b[c.n+i] = byte(len(want))
			}
			c.add(n)
			want = append(want, n)
		}
		to := netip.MustParseAddrPort("192.0.2.1:5")
		for _, m := range c.messages(nil, to, netip.Addr{}) {
			if m.To != to || (len(m.B)+m.Size-1)/m.Size > udp.MaxSegments || len(m.B) > udp.MaxTrain {
				t.Fatalf("a train of %d bytes, %d each, to %v", len(m.B), m.Size, m.To)
			}
			for part := range slices.Chunk(m.B, m.Size) {
				if part[0] != byte(len(got)) || part[len(part)-1] != byte(len(got)) {
					t.Fatalf("packet %d is torn", len(got))
				}
				got = append(got, len(part))
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("packets of %v left as %v", want, got)
		}
	})
}
