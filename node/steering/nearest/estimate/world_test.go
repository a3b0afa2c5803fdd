package estimate

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

// point is a position on a plane whose distances are RTTs in milliseconds.
type point struct{ x, y float64 }

func (p point) to(q point) float64 { return math.Hypot(p.x-q.x, p.y-q.y) }

func ms(v float64) time.Duration { return time.Duration(v * float64(time.Millisecond)) }

var (
	three    = map[string]point{"paris": {0, 0}, "marseille": {4, -15}, "reunion": {110, -145}}
	thirteen = map[string]point{
		"paris": {0, 0}, "marseille": {4, -15}, "reunion": {110, -145}, "lille": {1, 5}, "rennes": {-8, -2}, "bordeaux": {-6, -11},
		"toulouse": {-2, -15}, "lyon": {4, -8}, "strasbourg": {10, -1}, "ajaccio": {13, -20}, "dijon": {5, -4},
		"guadeloupe": {-110, -50}, "guyane": {-115, -85},
	}
)

// world simulates the sessions of one network.
type world struct {
	Evidence
	view          view.Snapshot
	now           time.Time
	rand          *rand.Rand
	rtt           map[string]float64 // the true RTTs
	joins, writes int
}

func newWorld(seed uint64, regions map[string]point, at point, access float64) *world {
	w := &world{
		Evidence: Evidence{}, now: time.Unix(1e9, 0), rand: rand.New(rand.NewPCG(seed, 0)), rtt: map[string]float64{},
	}
	w.view = view.Snapshot{Self: "paris", RTT: map[[2]string]time.Duration{}}
	for _, a := range slices.Sorted(maps.Keys(regions)) {
		w.view.Nodes = append(w.view.Nodes, view.Node{Name: a, Region: a})
		w.rtt[a] = access + at.to(regions[a])*(1+w.rand.Float64()/5) // routes take detours
		for b := range regions {
			w.view.RTT[view.Pair(a, b)] = ms(regions[a].to(regions[b]))
		}
	}
	return w
}

func (w *world) read(c Client) *Network { return w.Read(w.now, w.view, c) }

func (w *world) newClient() Client { return Client(w.joins + 1000) }

// join enters through a region, or through a random one if entry is empty.
func (w *world) join(c Client, entry string) (string, Reason) {
	regions := w.view.Regions()
	if entry == "" {
		entry = regions[w.rand.IntN(len(regions))]
	}
	w.joins++
	region, why := w.read(c).Choose(Join{Entry: entry, Open: regions, Recheck: w.joins%RecheckPeriod == 0})
	if why == Exploring {
		w.Evidence[region] = w.Try(region, w.now)
	}
	return region, why
}

// report takes a minute.
func (w *world) report(c Client, region string, kind meshpb.RTTSample_Kind, rtt float64) {
	if next := w.Add(region, &meshpb.RTTSample{Kind: kind, Client: uint32(c), RttUs: uint32(rtt * 1000), AtMs: w.now.UnixMilli()}); next != nil {
		w.Evidence[region] = next
		w.writes++
	}
	w.now = w.now.Add(time.Minute)
}

func (w *world) measure(c Client, region string, rtt float64) {
	w.report(c, region, meshpb.RTTSample_MEASURED, rtt)
}

func (w *world) session(c Client, entry string) (string, Reason) {
	region, why := w.join(c, entry)
	w.measure(c, region, w.rtt[region]+2*w.rand.Float64())
	return region, why
}

func (w *world) excess(region string) float64 {
	return w.rtt[region] - slices.Min(slices.Collect(maps.Values(w.rtt)))
}

// run counts the sessions of new clients that are more than 5 ms from the best region.
func (w *world) run(sessions int, entry string) (misplaced int) {
	for range sessions {
		if region, _ := w.session(w.newClient(), entry); w.excess(region) > 5 {
			misplaced++
		}
	}
	return misplaced
}

// randomWorld places a network near one of the regions.
func randomWorld(seed uint64, regions map[string]point) *world {
	r := rand.New(rand.NewPCG(seed, 1))
	home := regions[slices.Sorted(maps.Keys(regions))[r.IntN(len(regions))]]
	return newWorld(seed, regions, point{home.x + 3*r.NormFloat64(), home.y + 3*r.NormFloat64()}, 1+29*r.Float64())
}
