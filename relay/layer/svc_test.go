package layer

import (
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

// receiver models libwebrtc's decoder. A picture is decoded once its marker has arrived and all its reference frames
// have been decoded.
type receiver struct {
	decoded     map[int]bool
	pending     []coded // frames of the picture whose marker has not arrived yet
	shown       [relay.MaxSpatial]int
	undecodable int   // number of undecodable pictures
	lastAt      int64 // when the last picture was shown, in ms
	longestGap  int64 // longest time between displayed pictures, in ms
}

func (r *receiver) add(m sent, v Verdict) {
	if len(r.pending) > 0 && r.pending[0].timestamp != m.timestamp {
		r.undecodable, r.pending = r.undecodable+1, nil
	}
	if len(r.pending) == 0 || r.pending[len(r.pending)-1].id != m.id {
		r.pending = append(r.pending, m.coded) // the first of the frame's two packets
		return
	}
	if !v.Top && !m.p.Marker {
		return
	}
	frames := r.pending
	r.pending = nil
	if r.decoded == nil {
		r.decoded = map[int]bool{0: true}
	}
	for _, c := range frames {
		if !r.decoded[c.from[0]] || !r.decoded[c.from[1]] {
			r.undecodable++
			return
		}
		r.decoded[c.id] = true
	}
	r.shown[m.spatial]++
	if r.lastAt != 0 {
		r.longestGap = max(r.longestGap, m.at-r.lastAt)
	}
	r.lastAt = m.at
}

// newKSVC simulates Chromium's L3T3_KEY mode, with an encoder that drops the given fraction of each layer's frames.
func newKSVC(want Want, dropShare float64, seed uint64) *simulation {
	sim, random := newSimulation(true, want, 0, 1, 2), rand.New(rand.NewPCG(seed, 0))
	sim.keyOnly, sim.announces = true, true
	sim.drops = func(uint8) bool { return random.Float64() < dropShare }
	return sim
}

func TestKSVCSurvivesDroppedFrames(t *testing.T) {
	for spatial := range uint8(relay.MaxSpatial) {
		for _, exact := range []bool{false, true} {
			sim := newKSVC(Want{Spatial: spatial, Temporal: 3}, 0.4, 1)
			sim.exact = exact
			sim.run(11_000)
			r := &sim.receiver
			if r.undecodable > 0 || r.shown[spatial] < 170 || len(sim.asks) != 1 {
				t.Errorf("layer %d: %d pictures undecodable, %v shown, keyframe requests %v", spatial, r.undecodable, r.shown, sim.asks)
			}
			equal(t, "packets: one frame per picture, and the lower layers of the key picture", sim.forwarded, 2*(r.shown[spatial]+int(spatial)))
		}
	}
}

func TestKSVCNeedsOnlyTheBaseOfLowerLayers(t *testing.T) {
	sim := newKSVC(Want{Spatial: 2, Temporal: 2}, 0, 1)
	sim.run(2000)
	equal(t, "needs", sim.s.Needs(), relay.Layer(0, 0)|relay.Layer(1, 0)|relay.UpTo(2, 2))
	equal(t, "nested", sim.s.Nested(), false)
}

// Each switch needs one keyframe, and the old layer keeps playing until that keyframe arrives.
func TestKSVCSwitchesAtKeyframes(t *testing.T) {
	sim := newKSVC(top, 0, 1)
	sim.exact = true
	sim.run(4000)
	for i, spatial := range []uint8{0, 1, 2, 1} {
		sim.s.Want(Want{Spatial: spatial, Temporal: 3}, sim.now*ms)
		sim.run(sim.now + 200)
		sim.showing(t, int(spatial))
		sim.run(sim.now + 3000)
		equal(t, "keyframe requests", len(sim.asks), i+2)
	}
	if r := sim.receiver; r.undecodable > 0 || r.longestGap > 4*sim.period {
		t.Errorf("%d pictures undecodable, longest gap %d ms", r.undecodable, r.longestGap)
	}
}

func TestKSVCFollowsTheLayerCount(t *testing.T) {
	for announces, gapLimit := range map[bool]int64{true: 150, false: 750} {
		sim := newKSVC(top, 0, 1)
		sim.announces = announces
		sim.run(3000)
		for _, layers := range []int{2, 1, 3} {
			sim.live = [relay.MaxSpatial]bool{true, layers > 1, layers > 2}
			sim.run(sim.now + 2000)
			sim.showing(t, layers-1)
		}
		if r := sim.receiver; r.undecodable > 0 || r.longestGap > gapLimit {
			t.Errorf("announced %t: %d pictures undecodable, longest gap %d ms", announces, r.undecodable, r.longestGap)
		}
		if announces {
			equal(t, "keyframe requests: the publisher adds layers with its own", len(sim.asks), 3)
		}
	}
}

// A static screen or a bandwidth-starved camera sends about one picture per second, and a slow uplink spreads its
// layers out in time. This must not trigger a switch.
func TestKSVCKeepsItsLayerAtLowFrameRates(t *testing.T) {
	sim := newKSVC(top, 0, 1)
	sim.period, sim.spacing = 950, 150
	sim.run(20_000)
	if r := sim.receiver; r.shown[0]+r.shown[1] > 0 || r.shown[2] < 17 || len(sim.asks) > 3 {
		t.Errorf("shown %v, keyframe requests %v", r.shown, sim.asks)
	}
}

// When a link drops the top layer, the marker bit is lost with it. The selector detects this long before the receiver
// would request a keyframe.
func TestRecoversFromShedLayer(t *testing.T) {
	for _, keyOnly := range []bool{false, true} {
		for _, fromStart := range []bool{false, true} {
			sim := newKSVC(top, 0, 1)
			sim.keyOnly = keyOnly
			if !fromStart {
				sim.run(3000)
			}
			sim.shed = relay.Spatial(2)
			sim.run(sim.now + 2000)
			if r := sim.receiver; r.shown[1] < 35 {
				t.Errorf("K-SVC %t, from the start %t: shown %v, keyframe requests %v", keyOnly, fromStart, r.shown, sim.asks)
			}
			sim.shed = relay.NoLayers
			before := sim.receiver.shown[2]
			sim.run(sim.now + 2000)
			if n := sim.receiver.shown[2] - before; n < 35 {
				t.Errorf("K-SVC %t: %d pictures of the restored layer", keyOnly, n)
			}
		}
	}
}

// The subscriber can decode every picture, regardless of which frames the encoder drops and which layers the subscriber
// requests.
func TestKSVCIsAlwaysDecodable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sim := newKSVC(top, rapid.Float64Range(0, 0.6).Draw(t, "dropped"), rapid.Uint64().Draw(t, "seed"))
		sim.path, sim.announces = rapid.Int64Range(1, 200).Draw(t, "path"), rapid.Bool().Draw(t, "announces")
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			sim.run(sim.now + rapid.Int64Range(500, 1500).Draw(t, "ms"))
			if rapid.Bool().Draw(t, "subscriber") {
				sim.s.Want(Want{Spatial: rapid.Uint8Range(0, 2).Draw(t, "spatial"), Temporal: rapid.Uint8Range(0, 2).Draw(t, "temporal")}, sim.now*ms)
			} else {
				layers := rapid.IntRange(1, 3).Draw(t, "layers")
				sim.live = [relay.MaxSpatial]bool{true, layers > 1, layers > 2}
			}
		}
		if n := sim.receiver.undecodable; n > 0 && sim.announces {
			t.Fatalf("%d pictures undecodable", n)
		}
		sim.drops = nil
		sim.run(sim.now + 3000)
		if gap := sim.now - sim.receiver.lastAt; gap > 4*sim.period {
			t.Fatalf("frozen for %d ms", gap)
		}
	})
}

// A late or retransmitted packet is treated like the rest of its picture, even after a switch.
func TestLatePacketKeepsTheLayerOfItsPicture(t *testing.T) {
	s, seq := New(true, Want{Spatial: 1}, 0), uint16(0)
	see := func(picture uint32, spatial uint8, key bool) Verdict {
		p := relay.NewPacket()
		defer p.Release()
		seq += 2 // every second packet is missing
		p.Seq, p.Timestamp, p.Spatial, p.Payload, p.Arrived = seq, picture*3000, spatial, p.Buffer()[:10], 1
		p.Keyframe, p.FrameStart, p.OwnLayerOnly = key, spatial == 0, !key
		return s.Packet(p)
	}
	see(1, 0, true)
	see(1, 1, true)
	see(2, 0, false)
	s.Want(Want{}, 1)
	equal(t, "key picture of the new layer", see(3, 0, true), Verdict{Forward: true, Top: true})
	equal(t, "old layer before the switch", see(2, 1, false), Verdict{Forward: true, Top: true})
	equal(t, "new layer before the switch", see(2, 0, false), Verdict{Why: relay.DropNotWanted, Skipped: true})
	equal(t, "old key picture", see(1, 0, true), Verdict{Forward: true})
	equal(t, "new layer", see(4, 0, false), Verdict{Forward: true, Top: true})
}

func TestLayeredStartUpAndDown(t *testing.T) {
	for _, exact := range []bool{false, true} {
		sim := newSimulation(true, Want{Spatial: 0, Temporal: 2}, 0, 1, 2)
		sim.exact = exact
		sim.run(2000)
		sim.showing(t, 0)
		equal(t, "needs", sim.s.Needs(), relay.UpTo(0, 2))
		equal(t, "demand", sim.s.Demand(), relay.AllLayers)
		sim.s.Want(Want{Spatial: 2, Temporal: 2}, sim.now*ms)
		equal(t, "needs on the way up", sim.s.Needs(), relay.UpTo(0, 2)|relay.UpTo(1, 2)|relay.UpTo(2, 2))
		sim.run(3000)
		sim.showing(t, 2)
		asks := len(sim.asks)
		sim.s.Want(Want{Spatial: 1, Temporal: 2}, sim.now*ms)
		sim.run(3100)
		sim.showing(t, 1)
		if len(sim.asks) != asks {
			t.Fatal("going down takes no keyframe")
		}
		equal(t, "only the initial switch", sim.switches, 1)
		for _, ask := range sim.asks {
			if ask[len(ask)-1] != '0' {
				t.Fatalf("asked %v: one request serves the encoding", sim.asks)
			}
		}
	}
}

func TestLayeredUpperLayerStops(t *testing.T) {
	sim := newSimulation(true, top, 0, 1, 2)
	sim.run(2000)
	sim.showing(t, 2)
	sim.live[2] = false
	sim.run(3000)
	sim.showing(t, 1)
	sim.live[2] = true
	sim.run(4000)
	sim.showing(t, 2)
}

// The last packet of the highest forwarded layer needs the RTP marker bit. Dropped packets are marked as skipped so
// that they leave no gap in the sequence numbers.
func TestLayeredVerdicts(t *testing.T) {
	s := New(true, Want{Spatial: 1, Temporal: 1}, 0)
	seq, timestamp := uint16(0), uint32(0)
	see := func(spatial, temporal uint8, start, key, up bool) Verdict {
		p := relay.NewPacket()
		defer p.Release()
		p.Spatial, p.Temporal, p.FrameStart, p.Keyframe, p.SwitchPoint, p.Arrived = spatial, temporal, start, key, up, 1
		if start {
			timestamp += 3000
		}
		seq++
		p.Payload, p.Seq, p.Timestamp = p.Buffer()[:10], seq, timestamp
		return s.Packet(p)
	}
	for i, tt := range []struct {
		spatial, temporal uint8
		start, key, up    bool
		want              Verdict
	}{
		{0, 0, true, false, false, Verdict{Why: relay.DropAwaitingKey}},
		{0, 0, true, true, true, Verdict{Forward: true, Switched: true}},
		{1, 0, false, true, true, Verdict{Forward: true, Top: true}},
		{2, 0, false, true, true, Verdict{Why: relay.DropNotWanted, Skipped: true}},
		{0, 2, true, false, true, Verdict{Why: relay.DropNotWanted, Skipped: true}},
		{0, 1, true, false, true, Verdict{Forward: true}},
		{1, 1, false, false, true, Verdict{Forward: true, Top: true}},
	} {
		if got := see(tt.spatial, tt.temporal, tt.start, tt.key, tt.up); got != tt.want {
			t.Fatalf("packet %d: %+v, want %+v", i, got, tt.want)
		}
	}
	// A subscriber can switch to an upper layer immediately if its frame is predicted only from the layer below.
	s.Want(Want{Spatial: 2, Temporal: 1}, 1)
	if got := see(2, 0, false, false, false); got != (Verdict{Why: relay.DropAwaitingKey, Skipped: true}) {
		t.Fatalf("%+v", got)
	}
	if got := see(2, 0, false, true, false); got != (Verdict{Forward: true, Top: true}) {
		t.Fatalf("%+v", got)
	}
}

// RTP timestamps return to that of the keyframe after 13.3 hours.
func TestLayerIsKeptWhenTimestampsWrap(t *testing.T) {
	s := New(true, Want{}, 0)
	for second := range int64(14 * 3600) {
		p := relay.Packet{
			Seq: uint16(second), Timestamp: uint32(second * 90_000), Arrived: second * 1000 * ms,
			Keyframe: second == 0, FrameStart: true, Marker: true, Payload: []byte{1},
		}
		if v := s.Packet(&p); !v.Forward || !v.Top {
			t.Fatalf("after %d s: %+v", second, v)
		}
	}
}
