package receive

import (
	"time"

	"maille/bench/load/result"
	"maille/bench/load/stamp"
)

// Totals holds the counters for all subscribers in a process. It is not safe for concurrent use.
type Totals struct {
	Sound, Video result.Count
	Encodings    [4]int64 // video packets by encoding
	Frames       [4]int64 // rendered frames by encoding
	Events       result.Events
	Jitter       result.Hist
	// Delay holds the one-way latencies of the current second, indexed by the publisher's region and then the
	// subscriber's.
	Delay [][]result.Hist
	// Needed[a][b] is the number of bytes that subscribers in region b received from publishers in region a, counting
	// each packet once. It is a lower bound for the traffic on the link from a to b.
	Needed [][]int64

	counted map[layerID]*arrivals
}

// layerID identifies an encoding or spatial layer of a track, as received in one region.
type layerID struct {
	track  uint32
	layer  uint8
	region int
}

// NewTotals returns totals for the given number of regions.
func NewTotals(regions int) *Totals {
	t := &Totals{Delay: make([][]result.Hist, regions), Needed: make([][]int64, regions), counted: make(map[layerID]*arrivals)}
	for i := range t.Delay {
		t.Delay[i], t.Needed[i] = make([]result.Hist, regions), make([]int64, regions)
	}
	return t
}

// delay records a one-way latency. Regions that are not in the plan are ignored.
func (t *Totals) delay(from uint8, to int, d time.Duration) {
	if int(from) < len(t.Delay) {
		t.Delay[from][to].Add(d)
	}
}

func (t *Totals) count(video bool) *result.Count {
	if video {
		return &t.Video
	}
	return &t.Sound
}

// addNeeded adds a packet to Needed, unless another subscriber in the same region has already received it.
func (t *Totals) addNeeded(of *track, s *stamp.Stamp, region, size int) {
	if int(s.Region) == region || int(s.Region) >= len(t.Needed) {
		return
	}
	a := of.counted[s.Encoding]
	if a == nil {
		id := layerID{of.id, s.Encoding, region}
		if a = t.counted[id]; a == nil {
			a = new(arrivals)
			t.counted[id] = a
		}
		of.counted[s.Encoding] = a
	}
	if _, fresh := a.add(s.Packet); fresh {
		t.Needed[s.Region][region] += int64(size)
	}
}
