package link

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

// Omitted is never set on packets sent to a peer that subscribes to every layer.
func TestOmittedBefore(t *testing.T) {
	o := &outStream{track: track.New("TR_A", relay.Audio, "audio/opus")}
	p := relay.NewPacket()
	defer p.Release()
	p.Omitted = 9
	for _, tc := range []struct {
		layers relay.LayerSet
		want   uint16
	}{{relay.Layer(0, audio.Loud), 9}, {relay.UpTo(0, audio.Silent), 0}} {
		o.layers.Store(uint32(tc.layers))
		if got := o.omittedBefore(p); got != tc.want {
			t.Errorf("layers %b: %d omitted, want %d", tc.layers, got, tc.want)
		}
	}
}

type withdrawalSink struct {
	sinkFunc
	remaining atomic.Uint32
}

func (*withdrawalSink) Stalled(relay.LayerSet, int64) {}

func (s *withdrawalSink) Withdrawn(remaining relay.LayerSet, _ int64) {
	s.remaining.Store(uint32(remaining))
}

func TestWithdrawalCrossesALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 10 * ms})
		defer p.stop()
		_, b := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		defer origin.Close()
		defer here.Close()
		sink := new(withdrawalSink)
		here.Attach(sink, relay.Spatial(2))
		b.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		settle(100 * ms)
		origin.Withdrawn(relay.Spatial(0), relay.Now())
		settle(100 * ms)
		if got := relay.LayerSet(sink.remaining.Load()); got != relay.Spatial(0) {
			t.Errorf("the remaining layers are %v", got)
		}
	})
}

// The peer's subscribers leave no sequence numbers for omitted packets, so they could not use one that arrives late.
func TestReplayedPacketsNoLongerCountAsOmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 10 * ms})
		defer p.stop()
		_, b := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		defer origin.Close()
		defer here.Close()
		got := make(map[uint16]uint16)
		tap := here.Attach(sinkFunc(func(p *relay.Packet) { got[p.Seq] = p.Omitted }), relay.Spatial(0))
		b.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		push := func(seq uint16, temporal uint8) {
			p := fill(seq, 100)
			p.Encoding, p.Spatial, p.Temporal, p.FrameStart, p.Keyframe = 1, 1, temporal, true, seq == 2
			origin.Push(p)
		}
		settle(100 * ms)
		for i, temporal := range []uint8{0, 0, 0, 1, 0} {
			push(uint16(1+i), temporal)
		}
		tap.Want(relay.Layer(1, 0))
		settle(100 * ms)
		push(6, 0)
		settle(100 * ms)
		if want := map[uint16]uint16{2: 1, 3: 0, 5: 1, 6: 0}; !maps.Equal(got, want) {
			t.Errorf("omitted before each packet: %v, want %v", got, want)
		}
	})
}

// The uplink loses the first packet of a keyframe, and the peer asks for the layer before it has been repaired.
func TestLateKeyframeIsWithheldIfItsRestWasOmitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 10 * ms})
		defer p.stop()
		_, b := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		defer origin.Close()
		defer here.Close()
		var got []uint16
		tap := here.Attach(sinkFunc(func(p *relay.Packet) { got = append(got, p.Seq) }), relay.Spatial(0))
		b.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		push := func(seqs ...uint16) {
			settle(100 * ms)
			for _, seq := range seqs {
				p, key := fill(seq, 100), seq == 2 || seq == 5
				p.Encoding, p.Spatial, p.Temporal, p.FrameStart, p.Keyframe = 1, 1, 0, key, key
				origin.Push(p)
			}
		}
		push(1, 3)
		tap.Want(relay.Spatial(1))
		push(2, 4)
		push(6, 5)
		settle(100 * ms)
		if want := []uint16{4, 6, 5}; !slices.Equal(got, want) {
			t.Errorf("the peer got %v, want %v", got, want)
		}
	})
}
