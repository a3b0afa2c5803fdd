package audio

import (
	"math/rand/v2"
	"slices"
	"testing"

	"maille/relay"
)

// noises are the levels of open microphones whose owners do not speak. n counts packets.
var noises = map[string]func(r *rand.Rand) func(n int) uint8{
	"fans": func(r *rand.Rand) func(int) uint8 {
		level := 42 + r.IntN(20)
		return func(int) uint8 { return uint8(level + r.IntN(4)) }
	},
	"offices": func(r *rand.Rand) func(int) uint8 {
		level := 40 + r.IntN(10)
		return func(int) uint8 { return uint8(level + r.IntN(20)) }
	},
	"keyboards and chairs": func(r *rand.Rand) func(int) uint8 {
		until, level := 0, 0
		return func(n int) uint8 {
			if n > until && r.IntN(60) == 0 {
				until, level = n+2+r.IntN(8), 36+r.IntN(12)
			}
			if n <= until {
				return uint8(level + r.IntN(3))
			}
			return uint8(60 + r.IntN(6))
		}
	},
}

// Among 15 noisy microphones, a word passes the shortlist and a subscriber's ranking from its second packet on.
func TestNoiseDoesNotDelayATurn(t *testing.T) {
	const microphones, turnPackets, wordPackets, turns = 15, 80, 20, 300
	for name, noise := range noises {
		r := rand.New(rand.NewPCG(1, 3))
		shortlist, own := NewRanking(ShortlistSize(Default)), NewRanking(Default)
		var gates []*Gate
		var filters []*Filter
		var levels []func(int) uint8
		for i := range microphones {
			g := NewGate(shortlist.Add(string(rune('a'+i)), false), nil)
			gates, filters, levels = append(gates, g), append(filters, NewFilter(own, g)), append(levels, noise(r))
		}
		lost := make([]int, turns)
		for n := range turns * turnPackets {
			turn, word := n/turnPackets, n%turnPackets >= turnPackets-wordPackets
			for i, g := range gates {
				p := relay.Packet{Seq: uint16(n), Arrived: 1e12 + int64(n)*frame + int64(i), HasLevel: true}
				speaks := word && i == turn%microphones
				p.Level = levels[i](n)
				if speaks {
					p.Level = uint8(20 + r.IntN(8))
				}
				g.Classify(&p)
				pass := p.Temporal == Loud
				if pass {
					pass, _ = filters[i].Pass(&p)
				}
				if speaks && !pass {
					lost[turn]++
				}
			}
		}
		if slices.Sort(lost); lost[turns-1] > 1 {
			t.Errorf("%s: a turn loses %d packets at the median, %d at the 90th percentile and %d at most",
				name, lost[turns/2], lost[turns*9/10], lost[turns-1])
		}
	}
}
