package stream

import (
	"slices"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func packet(seq uint16, arrived int64) *relay.Packet {
	p := relay.NewPacket()
	p.Seq, p.Arrived = seq, arrived
	return p
}

// Under any loss, reordering and duplication, packets come out in order and exactly once. Only packets that did not
// arrive in time are given up on.
func TestReorderBuffer(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const ms = int64(1e6)
		first := uint16(65_500)
		n := rapid.IntRange(1, 120).Draw(t, "packets")
		type arrival struct {
			seq uint16
			at  int64
		}
		var arrivals []arrival
		never := make(map[uint16]bool)
		for i := range n {
			seq, at := first+uint16(i), int64(i)*20*ms
			switch rapid.IntRange(0, 9).Draw(t, "fate") {
			case 0:
				never[seq] = i > 0
			case 1:
				at += rapid.Int64Range(0, 600).Draw(t, "late") * ms
			case 2:
				arrivals = append(arrivals, arrival{seq, at + 5*ms})
			}
			if !never[seq] {
				arrivals = append(arrivals, arrival{seq, at})
			}
		}
		slices.SortStableFunc(arrivals, func(a, b arrival) int { return int(a.at - b.at) })
		if arrivals[0].seq != first {
			t.Skip("the first packet must arrive first")
		}
		var o reorderBuffer
		var got []uint16
		take := func(now int64) {
			for p, lost := o.pop(now); p != nil; p, lost = o.pop(now) {
				if gap := len(got) > 0 && p.Seq != got[len(got)-1]+1; gap != lost {
					t.Fatalf("%d after %v: lost %v", p.Seq, got, lost)
				}
				got = append(got, p.Seq)
				p.Release()
			}
		}
		for _, a := range arrivals {
			p := packet(a.seq, a.at)
			if !o.started {
				o.restart(p)
			}
			o.put(p)
			for _, seq := range o.missing() {
				if slices.Contains(got, seq) || int16(seq-a.seq) > int16(n) {
					t.Fatalf("%d is said to be missing after %v", seq, got)
				}
			}
			take(a.at)
		}
		take(1 << 62)
		var want []uint16
		for i := range n {
			if seq := first + uint16(i); !never[seq] {
				want = append(want, seq)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// The buffer does not wait for packets that were omitted on purpose.
func TestOmittedPackets(t *testing.T) {
	var o reorderBuffer
	for _, p := range []*relay.Packet{packet(10, 0), packet(14, 0)} {
		if !o.started {
			o.restart(p)
		}
		if p.Seq == 14 {
			p.Omitted = 3
		}
		o.put(p)
	}
	if seqs := o.missing(); len(seqs) > 0 {
		t.Errorf("%v are missing", seqs)
	}
	for _, want := range []uint16{10, 14} {
		p, lost := o.pop(1)
		if p == nil || p.Seq != want || lost {
			t.Fatalf("got %v, lost %v, want %d", p, lost, want)
		}
		p.Release()
	}
}
