package layer

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/rewrite"
)

// frameBuffer models libwebrtc's frame buffer, in which packets arrive in any order. It decodes a picture once a complete
// frame has the marker and all complete frames of the picture have their references.
type frameBuffer struct {
	frames  map[int]*bufferedFrame // by ID
	decoded map[int]bool
	last    int   // ID of the last decoded frame
	lastAt  int64 // in ms
}

type bufferedFrame struct {
	coded
	packets int
	marked  bool
}

func (b *frameBuffer) add(c coded, marker bool, now int64) {
	if c.id <= b.last {
		return
	}
	f := cmp.Or(b.frames[c.id], &bufferedFrame{coded: c})
	b.frames[c.id], f.packets, f.marked = f, f.packets+1, f.marked || marker
	var picture []*bufferedFrame
	for _, id := range slices.Sorted(maps.Keys(b.frames)) {
		f := b.frames[id]
		if f.packets < 2 {
			continue
		}
		if len(picture) > 0 && picture[0].timestamp != f.timestamp {
			picture = nil
		}
		if picture = append(picture, f); f.marked && b.decodable(picture) {
			for _, f := range picture {
				b.decoded[f.id] = true
			}
			b.last, b.lastAt = id, now
		}
	}
	maps.DeleteFunc(b.frames, func(id int, _ *bufferedFrame) bool { return id <= b.last })
}

func (b *frameBuffer) decodable(picture []*bufferedFrame) bool {
	for _, f := range picture {
		for _, from := range f.from {
			if from != 0 && !b.decoded[from] && !slices.ContainsFunc(picture, func(f *bufferedFrame) bool { return f.id == from }) {
				return false
			}
		}
	}
	return true
}

// lossySimulation adds bursts of upstream loss, each repaired after a round trip, and a subscriber that sends NACKs but
// never requests a keyframe.
type lossySimulation struct {
	*simulation
	random  *rand.Rand
	loss    float64 // probability that a burst starts
	inBurst bool
	repairs []sent

	numbers *rewrite.Rewriter
	stored  map[uint16]sent // the track's buffer
	newest  uint16          // outgoing sequence number
	buffer  frameBuffer
}

func (sim *lossySimulation) step() {
	sim.feedback()
	if sim.now%sim.period == 0 {
		sim.publish()
	}
	for ; len(sim.repairs) > 0 && sim.repairs[0].at <= sim.now; sim.repairs = sim.repairs[1:] {
		sim.forward(sim.repairs[0])
	}
	for ; len(sim.wire) > 0 && sim.wire[0].at <= sim.now; sim.wire = sim.wire[1:] {
		m, draw := sim.wire[0], sim.random.Float64()
		if sim.inBurst = draw < sim.loss || sim.inBurst && draw < 0.5; sim.inBurst {
			m.at += 2 * sim.path
			m.p.Arrived = m.at * ms
			sim.repairs = append(sim.repairs, m)
		} else {
			sim.forward(m)
		}
	}
	if sim.now%100 == 0 {
		sim.s.Tick(sim.now * ms)
	}
	sim.now++
}

// forward mirrors the forwarder of package rtc.
func (sim *lossySimulation) forward(m sent) {
	sim.stored[m.p.Seq] = m
	defer sim.numbers.SkipOmitted(m.p)
	v := sim.s.Packet(m.p)
	if v.Skipped {
		sim.numbers.Skip(m.p)
	}
	if !v.Forward {
		return
	}
	if v.Switched {
		sim.numbers.Switch(m.encoding)
	}
	o, ok := sim.numbers.Next(m.p)
	if !ok {
		return
	}
	sim.buffer.add(m.coded, m.p.Marker || m.end && v.Top, sim.now)
	for sim.newest < o.Seq {
		if sim.newest++; sim.newest != o.Seq {
			sim.answerNack(sim.newest)
		}
	}
}

func (sim *lossySimulation) answerNack(seq uint16) {
	_, origin, ok := sim.numbers.Origin(seq)
	m, stored := sim.stored[origin]
	if !ok || !stored {
		return
	}
	if _, ok := sim.numbers.Again(seq, m.p); ok {
		sim.buffer.add(m.coded, m.p.Marker || m.end && sim.s.Top(m.p), sim.now)
	}
}

// Late packets never leave the subscriber of an SVC stream with video that it cannot decode, unless the selector
// requests a keyframe. A browser would wait three seconds before requesting one itself.
func TestSVCRecoversFromLatePackets(t *testing.T) {
	const freezeLimit = 2000 // ms: a layer's timeout, a repeated keyframe request, and repairs
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		sim := &lossySimulation{
			simulation: newKSVC(top, 0.1, seed), random: random, loss: 0.05,
			numbers: rewrite.New(rewrite.Config{Codec: codec.AV1, Seq: 1}), stored: map[uint16]sent{},
			buffer: frameBuffer{frames: map[int]*bufferedFrame{}, decoded: map[int]bool{}},
		}
		sim.period, sim.path, sim.exact, sim.buffer.lastAt = 100, 20+random.Int64N(80), seed&1 == 0, sim.now
		if seed&2 == 0 {
			sim.keyOnly, sim.drops = false, nil
		}
		for range 10 {
			for range 3000 {
				sim.step()
				if sim.now-sim.buffer.lastAt == freezeLimit {
					t.Errorf("seed %d: frozen since %d ms", seed, sim.buffer.lastAt)
				}
			}
			switch layers := 1 + random.IntN(relay.MaxSpatial); random.IntN(3) {
			case 0:
				sim.s.Want(Want{Spatial: uint8(layers - 1), Temporal: uint8(1 + random.IntN(2))}, sim.now*ms)
			case 1:
				sim.live = [relay.MaxSpatial]bool{true, layers > 1, layers > 2}
			case 2:
				sim.due[0] = sim.now // another subscriber's keyframe request
			}
		}
	}
}
