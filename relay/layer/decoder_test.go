package layer

import (
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

// The forwarded stream stays decodable regardless of what the subscriber and the publisher do. Every switch starts with
// a keyframe, and no frame is forwarded without its reference frames.
func TestStreamStaysDecodable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sim := newSimulation(rapid.Bool().Draw(t, "svc"), top, 0, 1, 2)
		sim.path, sim.exact = rapid.Int64Range(1, 200).Draw(t, "path"), rapid.Bool().Draw(t, "exact")
		sim.keyOnly = sim.svc && rapid.Bool().Draw(t, "K-SVC")
		check := func(m sent, v Verdict) {
			switch {
			case v.Switched && !(m.p.Keyframe && m.p.FrameStart):
				t.Fatal("switched without a keyframe")
			case v.Switched && !v.Forward:
				t.Fatal("switched to a packet that is left out")
			case !v.Forward:
			case !sim.svc && int8(m.p.Spatial) != sim.s.current: // a late packet; package rewrite sends it only if it fills a gap
			default:
				if from := sim.follow(m.coded); from != 0 {
					t.Fatalf("at %d ms frame %d was forwarded without its reference frame %d", sim.now-1000, m.id, from)
				}
			}
		}
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			switch rapid.IntRange(0, 3).Draw(t, "event") {
			case 0:
				sim.s.Want(Want{
					Spatial: rapid.Uint8Range(0, 3).Draw(t, "spatial"), Temporal: rapid.Uint8Range(0, 4).Draw(t, "temporal"),
					Paused: rapid.IntRange(0, 4).Draw(t, "pause") == 0,
				}, sim.now*ms)
			case 1:
				l := rapid.IntRange(1, 2).Draw(t, "layer")
				sim.live[l] = !sim.live[l]
			case 2: // a report can be outdated, so it need not agree with the live layers
				sim.s.Stalled(relay.Spatial(0)|relay.Spatial(rapid.Uint8Range(0, 2).Draw(t, "running")), sim.now*ms)
			}
			until := sim.now + rapid.Int64Range(1, 700).Draw(t, "ms")
			for ; sim.now < until; sim.now++ {
				sim.feedback()
				if sim.now%sim.period == 0 {
					sim.publish()
				}
				for len(sim.wire) > 0 && sim.wire[0].at <= sim.now {
					check(sim.wire[0], sim.s.Packet(sim.wire[0].p))
					sim.wire = sim.wire[1:]
				}
			}
		}
		// Once the changes stop, the selector settles on the best available layer.
		want := Want{Spatial: 2, Temporal: 3}
		sim.s.Want(want, sim.now*ms)
		sim.live = [relay.MaxSpatial]bool{true, rapid.Bool().Draw(t, "live 1"), rapid.Bool().Draw(t, "live 2")}
		sim.run(sim.now + 5000)
		best := uint8(0)
		for l, live := range sim.live {
			if live {
				best = uint8(l)
			}
		}
		if got, temporal, ok := sim.s.Current(); !ok || got != best || temporal < 2 {
			t.Fatalf("shows %d/%d (%v), the best is %d", got, temporal, ok, best)
		}
	})
}

// packets feeds the packets of one encoding to a selector, at one frame every 33 ms.
type packets struct {
	s   *Selector
	now int64
}

func (f *packets) forwards(p *relay.Packet) bool {
	defer p.Release()
	if p.FrameStart {
		f.now += 33 * ms
	}
	p.Arrived, p.Timestamp, p.Payload = f.now, uint32(f.now/ms*90), p.Buffer()[:10]
	return f.s.Packet(p).Forward
}

// A request for more temporal layers can reach the upstream node after it has sent a keyframe, in the interval between
// a reference frame and a frame that depends on it.
func TestTemporalLayerStartsWithoutReference(t *testing.T) {
	f := &packets{s: New(false, Want{Temporal: 2}, 0)}
	frame := func(temporal uint8, key, up bool, omitted uint16) bool {
		p := relay.NewPacket()
		p.Temporal, p.FrameStart, p.Keyframe, p.SwitchPoint, p.Omitted = temporal, true, key, up, omitted
		return f.forwards(p)
	}
	for i, tt := range []struct {
		temporal uint8
		key, up  bool
		omitted  uint16
		want     bool
	}{
		{0, true, true, 0, true},
		{2, false, false, 4, false}, // predicted from the omitted layer 1 frame
		{0, false, true, 0, true},
		{2, false, true, 0, true},
		{1, false, true, 0, true},
		{2, false, false, 0, true},
	} {
		if got := frame(tt.temporal, tt.key, tt.up, tt.omitted); got != tt.want {
			t.Fatalf("picture %d: forwarded %v, want %v", i, got, tt.want)
		}
	}
}

// A spatial layer of an SVC encoding can also start arriving without its reference frame. A keyframe that arrives
// without its upper layer also lacks the marker bit, so nothing can be decoded until the next keyframe.
func TestSpatialLayerStartsWithoutReference(t *testing.T) {
	f := &packets{s: New(true, Want{Spatial: 1}, 0)}
	f.s.Keyframe(0)
	picture := func(spatial uint8, key bool, omitted uint16) bool {
		p := relay.NewPacket()
		p.Spatial, p.FrameStart, p.Keyframe, p.SwitchPoint, p.Omitted = spatial, spatial == 0, key, true, omitted
		return f.forwards(p)
	}
	equal(t, "keyframe, lower layer", picture(0, true, 0), true)
	equal(t, "next picture, lower layer", picture(0, false, 2), false)
	equal(t, "next picture, upper layer", picture(1, false, 0), false)
	_, ask := f.s.Keyframe(f.now)
	equal(t, "a keyframe is asked for", ask, true)
	equal(t, "next keyframe, lower layer", picture(0, true, 0), true)
	equal(t, "next keyframe, upper layer", picture(1, true, 0), true)
	equal(t, "picture after it, lower layer", picture(0, false, 0), true)
	equal(t, "picture after it, upper layer", picture(1, false, 0), true)
}

// When an upper spatial layer resumes, its frame is predicted from the lower layer of the same picture. If the lower
// frame is dropped, the upper one is dropped too.
func TestUpperLayerResumesInDroppedPicture(t *testing.T) {
	f := &packets{s: New(true, Want{Spatial: 1}, 0)}
	picture := func(spatial, temporal uint8, key bool) bool {
		p := relay.NewPacket()
		p.Spatial, p.Temporal, p.FrameStart, p.Keyframe = spatial, temporal, spatial == 0, key
		return f.forwards(p)
	}
	picture(0, 0, true)
	f.s.Want(Want{Spatial: 1, Temporal: 2}, f.now)
	equal(t, "lower layer", picture(0, 2, false), false)
	equal(t, "upper layer", picture(1, 2, true), false)
}

// If the first packet of a switch point is repaired after the rest of its frame was dropped, the frame stays incomplete.
func TestLatePacketIsNoSwitchPoint(t *testing.T) {
	f := &packets{s: New(true, Want{}, 0)}
	packet := func(seq uint16, spatial uint8, key bool) bool {
		p := relay.NewPacket()
		p.Seq, p.Spatial, p.FrameStart, p.Keyframe = seq, spatial, spatial == 0, key
		return f.forwards(p)
	}
	packet(1, 0, true)
	f.s.Want(Want{Spatial: 1}, f.now)
	packet(2, 0, false)
	equal(t, "second packet of the upper layer", packet(4, 1, false), false)
	equal(t, "its first packet", packet(3, 1, true), false)
	packet(5, 0, false)
	equal(t, "the next switch point", packet(6, 1, true), true)
}
