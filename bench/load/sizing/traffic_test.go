package sizing

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/bench/load/script"
)

// testCluster returns regions a, b, c and so on with the given numbers of nodes.
func testCluster(a Assumptions, machine Machine, nodes ...int) *cluster {
	regions := newRegions([]string{"a", "b", "c", "d"}[:len(nodes)], a.rtt())
	for i, n := range nodes {
		regions[i].nodes = n
	}
	return newCluster(regions, machine, &a)
}

func near(a, b, tolerance float64) bool { return math.Abs(a-b) <= tolerance*math.Abs(b) }

// The reference asks the load tests' layout for the tiles of every viewer, during every speaker's turn.
func TestTrafficFollowsEveryViewersTiles(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := Defaults()
		a.Layout = rapid.SampledFrom([]string{"speaker", "3x3", "4x4"}).Draw(t, "layout")
		a.CamerasPercent = rapid.SampledFrom([]float64{100, 50, 1}).Draw(t, "cameras")
		c := testCluster(a, DefaultMachine(0, 1000), 2, 2, 1)
		c.media.lingerShare = 0
		at := rapid.SliceOfN(rapid.IntRange(0, len(c.nodes)-1), 2, speakerSamples).Draw(t, "nodes")
		m := &meeting{at: at}
		for _, node := range at {
			m.from = append(m.from, c.nodes[node].region)
		}
		c.charge(m)

		want, between := make([]usage, len(c.nodes)), [3][3]float64{}
		send := func(publisher int, watched [3]layers, rate func(layers) float64) {
			for region, l := range watched {
				if region != m.from[publisher] && l != 0 {
					between[m.from[publisher]][region] += rate(l)
				}
			}
		}
		cameras := ceil(a.CamerasPercent / 100 * float64(len(at)))
		for speaker := range cameras {
			var videos []script.Video
			for member := range cameras {
				if member == speaker && a.Layout == "speaker" {
					videos = slices.Insert(videos, 0, script.Video{Member: member})
				} else {
					videos = append(videos, script.Video{Member: member})
				}
			}
			rate := func(l layers) float64 { return c.media.bitrates[l] / float64(cameras) }
			watched := make([][3]layers, cameras)
			for viewer, node := range at {
				tiles, _ := script.Layout(a.Layout).Tiles(videos, viewer, 0)
				for _, tile := range tiles {
					watched[tile.Member][m.from[viewer]] |= 1 << layerFor(tile.Size)
					want[node].toClients += rate(1 << layerFor(tile.Size))
				}
			}
			for publisher, w := range watched {
				send(publisher, w, rate)
				want[at[publisher]].fromClients += c.media.published(w[0]|w[1]|w[2]) / float64(cameras)
			}
		}
		for speaker := range at {
			rate := audioBitrate / float64(len(at))
			var heard [3]layers
			for listener, node := range at {
				if listener != speaker {
					want[node].toClients += rate
					heard[m.from[listener]] = 1
				}
			}
			want[at[speaker]].fromClients += rate
			send(speaker, heard, func(layers) float64 { return rate })
		}

		for i, n := range c.nodes {
			if !near(n.toClients, want[i].toClients, 1e-9) || !near(n.fromClients, want[i].fromClients, 1e-9) {
				t.Errorf("%s: %+v, want %+v", n.name, n.usage, want[i])
			}
		}
		for from, rates := range c.between([]*meeting{m}) {
			if !slices.EqualFunc(rates, between[from][:], func(a, b float64) bool { return near(a, b, 1e-9) }) {
				t.Errorf("from region %d: %v, want %v", from, rates, between[from])
			}
		}
	})
}

// Each of three participants is in the large tile of another region at some time, and that layer outlasts the turn.
func TestShortTurnsRelayMore(t *testing.T) {
	traffic := func(turnSeconds float64) usage {
		a := Defaults()
		a.TurnSeconds = turnSeconds
		return testCluster(a, DefaultMachine(0, 1000), 1, 1, 1).traffic(&meeting{from: []int{0, 1, 2}, at: []int{0, 1, 2}})[2].usage
	}
	long, short := traffic(3600), traffic(lingerSeconds)
	if short.toClients != long.toClients || !near(short.toNodes, 2*long.toNodes, 0.15) || short.fromClients <= long.fromClients {
		t.Errorf("short turns %+v, long ones %+v", short, long)
	}
}

// The model reproduces the two searches in bench/RESULTS.md, whose nodes were at their limit.
func TestReferenceNodeIsFullAtItsMeasuredCapacity(t *testing.T) {
	for _, search := range []struct {
		size, participants int
		cores, mbit        float64
	}{{4, 104, 0.4, 1.7}, {10, 60, 0.5, 4.9}} {
		a := Defaults()
		a.Layout = "3x3"
		c := testCluster(a, DefaultMachine(search.cores, 10_000), 1)
		c.open(slices.Repeat([][]int{make([]int, search.size)}, search.participants/search.size))
		if mbit := c.nodes[0].toClients / 1e6 / float64(search.participants); !near(c.utilisation(0), 1, 0.08) || !near(mbit, search.mbit, 0.08) {
			t.Errorf("meetings of %d: a load of %.2f, and %.2f Mbit/s to a client", search.size, c.utilisation(0), mbit)
		}
	}
}
