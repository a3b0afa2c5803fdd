package link

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/track"
)

func TestShedLayerIsSentUntilItIsReplaced(t *testing.T) {
	for name, c := range map[string]struct {
		after    time.Duration
		spatial  uint8
		keyframe bool
		want     int // queued packets of the shed layer
	}{
		"delta frame of the fallback": {spatial: 1, want: 3},
		"keyframe of the fallback":    {spatial: 1, keyframe: true, want: 0},
		"keyframe that is not sent":   {spatial: 0, keyframe: true, want: 3},
		"keyframe of the shed layer":  {spatial: 2, keyframe: true, want: 4},
		"before the timeout":          {after: 679 * ms, spatial: 1, want: 3},
		"at the timeout":              {after: 680 * ms, spatial: 1, want: 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, source := new(Session), track.New("TR_v", relay.Video, "")
				s.init()
				s.delay.rtt.Store(int64(180 * ms))
				defer s.queue.release()
				defer source.Close()
				o := &outStream{s: s, track: source}
				o.layers.Store(uint32(relay.Spatial(1) | relay.Spatial(2)))
				source.Attach(sinkFunc(o.Push), relay.AllLayers)
				var seq uint16
				frame := func(spatial uint8, keyframe bool) {
					seq++
					p := fill(seq, 100)
					p.Spatial, p.Encoding, p.FrameStart, p.Keyframe = spatial, spatial, true, keyframe
					source.Push(p)
				}
				frame(1, false)
				frame(2, false)
				o.setShed(relay.Spatial(2), relay.Now())
				frame(0, false)
				if slots, _ := s.control.pop(); !slots[slotStalled].GetStalled().GetWithdrawn() {
					t.Error("the peer is not notified")
				}
				frame(2, false)
				time.Sleep(c.after)
				frame(c.spatial, c.keyframe)
				frame(2, false)
				queued := 0
				for i := range o.pending.Len() {
					if o.pending.At(i).p.Spatial == 2 {
						queued++
					}
				}
				if queued != c.want {
					t.Errorf("%d packets of the shed layer are queued, want %d", queued, c.want)
				}
			})
		})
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
		p := newPair(t, conditions{Delay: 10 * ms}, inQUIC)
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
