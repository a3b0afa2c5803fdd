package layer

import (
	"strconv"
	"strings"
	"testing"

	"maille/relay"
)

var top = Want{Spatial: 2, Temporal: 3}

// when returns the time of the nth recorded event.
func when(t *testing.T, notes []string, n int) int {
	t.Helper()
	if n >= len(notes) {
		t.Fatalf("only %v", notes)
	}
	at, _, _ := strings.Cut(notes[n], ":")
	ms, _ := strconv.Atoi(at)
	return ms
}

func TestStartWithKnownLiveLayers(t *testing.T) {
	sim := newSimulation(false, top, 0, 1, 2)
	sim.s.Live(relay.AllLayers, sim.now*ms)
	equal(t, "needs", sim.s.Needs(), relay.Spatial(2))
	sim.run(1500)
	sim.showing(t, 2)
	equal(t, "asked once, for the layer that is wanted", sim.asks, []string{"0:2"})
	if at := when(t, sim.shows, 0); at > 80 {
		t.Fatalf("the first frame arrived after %d ms", at)
	}
}

func TestStartWhenWantedLayerIsNotLive(t *testing.T) {
	sim := newSimulation(false, top, 0, 1)
	sim.s.Live(relay.Spatial(0)|relay.Spatial(1), sim.now*ms)
	sim.run(1500)
	sim.showing(t, 1)
	if at := when(t, sim.shows, 0); at > 200 {
		t.Fatalf("the first frame arrived after %d ms", at)
	}
}

// A subscriber with no video yet requests the offered lower layer and shows it until the wanted layer starts.
func TestStartWithAnOfferedLayer(t *testing.T) {
	s := New(false, top, ms)
	s.Live(relay.AllLayers, ms)
	packet := func(spatial uint8, key bool) Verdict {
		return s.Packet(&relay.Packet{Spatial: spatial, Encoding: spatial, Keyframe: key, FrameStart: true, Arrived: 2 * ms, Payload: []byte{1}})
	}
	equal(t, "not offered", packet(0, true).Forward, false)
	s.Offer(0)
	equal(t, "needs", s.Needs(), relay.Spatial(0)|relay.Spatial(2))
	equal(t, "offered", packet(0, true).Forward, true)
	equal(t, "the wanted layer is asked for", first(s.Keyframe(2*ms)), 2)
	equal(t, "the wanted layer", packet(2, true).Forward, true)
	s.Offer(0)
	equal(t, "needs once video is playing", s.Needs(), relay.Spatial(2))
}

func first(spatial uint8, _ bool) uint8 { return spatial }

func TestStartWithUnknownLiveLayers(t *testing.T) {
	for _, tt := range []struct {
		name string
		want Want
		live []int
		show int
		by   int // deadline for the first frame, in ms
	}{
		{"all", top, []int{0, 1, 2}, 2, 90},
		{"only the lowest", top, []int{0}, 0, 200},
		{"two of three", top, []int{0, 1}, 1, 200},
		{"the lowest is enough", Want{Spatial: 0}, []int{0, 1, 2}, 0, 90},
		{"only what is above", Want{Spatial: 0}, []int{1, 2}, 1, 800},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sim := newSimulation(false, tt.want, tt.live...)
			sim.run(3000)
			sim.showing(t, tt.show)
			if at := when(t, sim.shows, 0); at > tt.by {
				t.Fatalf("the first frame arrived after %d ms, want %d", at, tt.by)
			}
		})
	}
}

func TestNeedsOnlyForwardedLayers(t *testing.T) {
	sim := newSimulation(false, Want{Spatial: 1, Temporal: 1}, 0, 1, 2)
	sim.run(1500)
	equal(t, "needs", sim.s.Needs(), relay.UpTo(1, 1))
	equal(t, "demand in whole encodings", sim.s.Demand(), relay.Spatial(1))
	sim.s.Want(Want{Spatial: 2, Temporal: 3}, sim.now*ms)
	equal(t, "on the way up", sim.s.Needs(), relay.Spatial(1)|relay.Spatial(2))
	sim.run(2000)
	equal(t, "up", sim.s.Needs(), relay.Spatial(2))
	sim.s.Want(Want{Spatial: 0, Temporal: 3}, sim.now*ms)
	equal(t, "on the way down", sim.s.Needs(), relay.Spatial(0)|relay.Spatial(2))
	sim.run(2500)
	equal(t, "down", sim.s.Needs(), relay.Spatial(0))
	sim.s.Want(Want{Paused: true}, sim.now*ms)
	equal(t, "paused", sim.s.Needs()|sim.s.Demand(), relay.NoLayers)
}

func TestVideoContinuesDuringSwitch(t *testing.T) {
	sim := newSimulation(false, Want{Spatial: 0, Temporal: 3}, 0, 1, 2)
	sim.path = 150
	sim.run(2000)
	before := sim.forwarded
	sim.asks = nil
	sim.s.Want(top, sim.now*ms)
	sim.run(2200)
	sim.showing(t, 0)
	if got := sim.forwarded - before; got < 10 {
		t.Fatalf("%d packets while waiting for the keyframe", got)
	}
	sim.run(2500)
	sim.showing(t, 2)
	equal(t, "switches", sim.switches, 2)
	equal(t, "asked at once and once", sim.asks, []string{"1000:2"})
}

func TestFallbackAndRecovery(t *testing.T) {
	sim := newSimulation(false, top, 0, 1, 2)
	sim.run(3000)
	sim.live[2] = false
	sim.run(4000)
	sim.showing(t, 1)
	if at := when(t, sim.shows, 1); at > 2000+450 {
		t.Fatalf("a second layer was shown at %d ms, the first ended at 2000", at)
	}
	equal(t, "still asked for", sim.s.Needs(), relay.Spatial(1)|relay.Spatial(2))
	sim.live[1] = false
	sim.run(5500)
	sim.showing(t, 0)
	sim.live[1], sim.live[2] = true, true
	sim.run(9000)
	sim.showing(t, 2)
	equal(t, "needs", sim.s.Needs(), relay.Spatial(2))
}

func TestWithdrawnLayerPlaysUntilTheSwitch(t *testing.T) {
	for _, mode := range []string{"simulcast", "SVC", "K-SVC"} {
		t.Run(mode, func(t *testing.T) {
			sim := newSimulation(mode != "simulcast", top, 0, 1, 2)
			sim.keyOnly, sim.path = mode == "K-SVC", 100
			sim.run(3000)
			for sim.now < 3400 {
				sim.s.Withdrawn(relay.Spatial(0)|relay.Spatial(1), sim.now*ms)
				before := sim.forwarded
				if sim.run(sim.now + 50); sim.forwarded == before {
					t.Fatalf("no frame in the 50 ms before %d", sim.now)
				}
			}
			sim.showing(t, 1)
			sim.run(8000)
			sim.showing(t, 2)
		})
	}
}

func TestFlappingLayerIsAvoided(t *testing.T) {
	sim := newSimulation(false, top, 0, 1, 2)
	sim.run(3000)
	for range 10 {
		sim.live[2] = !sim.live[2]
		sim.run(sim.now + 2000)
		sim.showing(t, 1)
	}
	sim.run(sim.now + 1500)
	sim.showing(t, 2)
	stopped := int(sim.now - 1000)
	sim.live[2] = false
	sim.run(sim.now + 3000)
	if at := when(t, sim.shows, 3); at > stopped+450 {
		t.Fatalf("the substitute came after %d ms: earlier stops count as usual pauses", at-stopped)
	}
}

func TestAllLayersStopAndRestart(t *testing.T) {
	sim := newSimulation(false, top, 0, 1, 2)
	sim.run(2000)
	sim.live = [relay.MaxSpatial]bool{}
	sim.run(20000)
	sim.live[0] = true // browsers start with the lowest layer
	sim.run(21000)
	sim.showing(t, 0)
	sim.live[2] = true
	sim.run(22000)
	sim.showing(t, 2)
}

// A browser sends one frame per second when a shared screen is static. After the first few such gaps, the selector
// stops requesting a fallback layer between frames.
func TestLowFrameRateIsNotAStop(t *testing.T) {
	sim := newSimulation(false, top, 0, 2)
	sim.run(2000)
	sim.period = 1000
	sim.run(5000)
	shows, asks := len(sim.shows), len(sim.asks)
	for end := int64(5100); end < 15000; end += 100 {
		sim.run(end)
		equal(t, "needs", sim.s.Needs(), relay.Spatial(2))
	}
	equal(t, "changes and requests", []int{len(sim.shows), len(sim.asks)}, []int{shows, asks})
}

func TestPauseAndResume(t *testing.T) {
	sim := newSimulation(false, top, 0, 1, 2)
	sim.run(2000)
	sim.s.Want(Want{Spatial: 2, Temporal: 3, Paused: true}, sim.now*ms)
	sim.showing(t, -1)
	before := sim.forwarded
	sim.run(2500)
	if sim.forwarded != before || sim.last[relay.DropMuted] == 0 {
		t.Fatal("packets went on while paused")
	}
	if len(sim.asks) != 1 {
		t.Fatalf("asked %v", sim.asks)
	}
	sim.s.Want(top, sim.now*ms)
	sim.run(3000)
	sim.showing(t, 2)
	equal(t, "each start counts as a switch", sim.switches, 2)
}

func TestKeyframeRequestsArePaced(t *testing.T) {
	sim := newSimulation(false, Want{Spatial: 0}, 0, 1, 2)
	sim.run(1300)
	sim.asks = nil
	sim.path = 1 << 40 // keyframe requests are lost
	sim.s.Want(Want{Spatial: 2}, sim.now*ms)
	for ; sim.now < 4000; sim.now++ {
		if sim.now%sim.period == 0 { // media packets still arrive
			for _, spatial := range []uint8{0, 2} {
				p := relay.NewPacket()
				p.Encoding, p.Spatial, p.Arrived, p.FrameStart = spatial, spatial, sim.now*ms, true
				p.Payload = p.Buffer()[:10]
				sim.s.Packet(p)
			}
		}
		sim.feedback()
	}
	// A request is repeated at the first frame after 500 ms.
	equal(t, "requests", sim.asks, []string{"300:2", "815:2", "1343:2", "1871:2", "2399:2", "2927:2"})
}

func TestLatePacketsOfPreviousLayer(t *testing.T) {
	sim := newSimulation(false, Want{Spatial: 0}, 0, 1)
	sim.run(1500)
	sim.s.Want(Want{Spatial: 1}, sim.now*ms)
	for sim.switches < 2 {
		sim.run(sim.now + 1)
	}
	straggler := func() Verdict {
		p := relay.NewPacket()
		p.Arrived, p.Payload = sim.now*ms, p.Buffer()[:10]
		return sim.s.Packet(p)
	}
	if !straggler().Forward {
		t.Fatal("a late packet of the previous layer was dropped")
	}
	sim.run(sim.now + 250)
	if v := straggler(); v.Forward || v.Why != relay.DropNotWanted {
		t.Fatalf("much later: %+v", v)
	}
}

func TestPaddingIsDropped(t *testing.T) {
	sim := newSimulation(false, top, 2)
	sim.run(1500)
	p := relay.NewPacket()
	p.Encoding, p.Spatial, p.Arrived = 2, 2, sim.now*ms
	if v := sim.s.Packet(p); v.Forward || !v.Skipped {
		t.Fatalf("%+v", v)
	}
	p.Encoding, p.Spatial = 1, 1
	if v := sim.s.Packet(p); v.Forward || v.Skipped {
		t.Fatalf("of another encoding: %+v", v)
	}
	p.Spatial = relay.MaxSpatial
	if v := sim.s.Packet(p); v.Forward || v.Why != relay.DropMalformed {
		t.Fatalf("of no layer: %+v", v)
	}
}

// A change to the layer limit takes effect only at the start of the next picture.
func TestLimitsApplyAtPictureBoundary(t *testing.T) {
	for _, svc := range []bool{false, true} {
		s := New(svc, Want{Spatial: 1, Temporal: 2}, 0)
		timestamp := uint32(0)
		see := func(spatial, temporal uint8, start, key bool) bool {
			p := relay.NewPacket()
			defer p.Release()
			if start {
				timestamp += 3000
			}
			p.Timestamp = timestamp
			p.Spatial, p.Temporal, p.FrameStart, p.Keyframe, p.Arrived = spatial, temporal, start, key, 1
			if !svc {
				p.Encoding = spatial
			}
			p.Payload = p.Buffer()[:10]
			return s.Packet(p).Forward
		}
		base := uint8(1) // the layer whose packets start a picture
		if svc {
			base = 0
		}
		see(base, 0, true, true)
		see(1, 0, false, true)
		see(base, 2, true, false)
		s.Want(Want{Spatial: 1, Temporal: 0}, 1)
		if !see(1, 2, false, false) {
			t.Errorf("layered %v: a picture was cut", svc)
		}
		if see(base, 2, true, false) {
			t.Errorf("layered %v: the limit does not fall", svc)
		}
		if !svc {
			continue
		}
		see(0, 0, true, false)
		s.Want(Want{Spatial: 0, Temporal: 0}, 1)
		if !see(1, 0, false, false) {
			t.Error("the upper layer of a picture was cut")
		}
		if see(0, 0, true, false); see(1, 0, false, false) {
			t.Error("the upper layer goes on")
		}
	}
}

func TestFallbackSurvivesPauseBeforeItsKeyframe(t *testing.T) {
	s := New(false, top, ms)
	frame := func(at int64, spatial uint8, key bool) bool {
		return s.Packet(&relay.Packet{Spatial: spatial, Encoding: spatial, Keyframe: key, FrameStart: true, Arrived: at * ms, Payload: []byte{1}}).Forward
	}
	frame(10, 2, true)
	for at := int64(50); at < 1000; at += 50 {
		frame(at, 0, false)
	}
	s.Tick(1600 * ms)
	equal(t, "keyframe of the substitute", frame(1700, 0, true), true)
}

func TestFallbackStopsBeforeItsKeyframe(t *testing.T) {
	s := New(false, top, ms)
	s.Packet(&relay.Packet{Spatial: 2, Encoding: 2, Keyframe: true, FrameStart: true, Arrived: 10 * ms, Payload: []byte{1}})
	for at := int64(50); at < 1000; at += 50 {
		s.Packet(&relay.Packet{Spatial: 1, Encoding: 1, FrameStart: true, Arrived: at * ms, Payload: []byte{1}})
	}
	equal(t, "needs with a substitute", s.Needs(), relay.Spatial(1)|relay.Spatial(2))
	s.Tick(1600 * ms)
	equal(t, "needs without one", s.Needs(), relay.AllLayers)
}

func TestLateEncoderIsAskedForOneKeyframe(t *testing.T) {
	s := New(false, Want{Spatial: 1}, ms)
	frame := func(at int64, key bool) {
		for spatial := range uint8(2) {
			s.Packet(&relay.Packet{
				Spatial: spatial, Encoding: spatial, Keyframe: key && spatial == 1, FrameStart: true,
				Arrived: at * ms, Payload: []byte{1},
			})
		}
	}
	asks := func(at int64) bool {
		_, ask := s.Keyframe(at * ms)
		return ask
	}
	frame(100, true)
	s.Want(Want{}, 200*ms)
	equal(t, "first request", asks(200), true)
	frame(300, false)
	frame(500, false)
	equal(t, "request while the next frame is late", asks(750), false)
	frame(800, false)
	equal(t, "request after that frame was no keyframe", asks(800), true)
}
