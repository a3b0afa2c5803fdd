package track

import (
	"errors"
	"log/slog"
	"testing"

	"maille/relay"
	"maille/relay/fault"
)

// brokenSink panics on every packet and clock mapping.
type brokenSink struct{ closed int }

func (*brokenSink) Push(*relay.Packet) { panic("bug") }
func (*brokenSink) Clock(relay.Clock)  { panic("bug") }
func (s *brokenSink) Close()           { s.closed++ }

type fallibleSink struct {
	brokenSink
	failures []error
}

func (s *fallibleSink) Fail(err error) { s.failures = append(s.failures, err) }

func keyframeStart(p *relay.Packet) { p.Keyframe, p.FrameStart = true, true }

func TestPanicDetachesOneSink(t *testing.T) {
	for name, trigger := range map[string]func(*Track, []*Tap){
		"push":  func(*Track, []*Tap) {},
		"clock": func(track *Track, _ []*Tap) { track.Clock(relay.Clock{}) },
		"replay": func(_ *Track, taps []*Tap) {
			taps[0].Replay(0)
			taps[1].Begin(relay.AllLayers, [relay.MaxSpatial]bool{true}, func() {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := fault.NewMonitor(slog.New(slog.DiscardHandler))
			track := newTrack(t, WithClock(func() int64 { return 1 }))
			track.SetMonitor(m)
			track.Push(packet(0, keyframeStart))
			before, after, plain, fallible := &sink{}, &sink{}, &brokenSink{}, &fallibleSink{}
			track.Attach(before, relay.Spatial(0))
			taps := []*Tap{track.Attach(plain, relay.AllLayers), track.Attach(fallible, relay.AllLayers)}
			track.Attach(after, relay.Spatial(0))

			trigger(track, taps)
			track.Push(packet(1, nil))
			track.Push(packet(2, nil))

			equal(t, "earlier sink", before.seqs, []uint16{1, 2})
			equal(t, "later sink", after.seqs, []uint16{1, 2})
			equal(t, "demand", track.Demand(), relay.Spatial(0))
			equal(t, "panics", m.Counts()["session"], 2)
			if plain.closed != 1 || fallible.closed != 0 || len(fallible.failures) != 1 || !errors.Is(fallible.failures[0], fault.ErrPanic) {
				t.Errorf("plain sink %+v, fallible sink %+v", plain, fallible)
			}
		})
	}
}

type classifierFunc func(*relay.Packet)

func (f classifierFunc) Classify(p *relay.Packet) { f(p) }

// A panic outside the sinks reaches the caller and leaves no lock held.
func TestTrackWorksAfterPanic(t *testing.T) {
	caller := fault.NewMonitor(slog.New(slog.DiscardHandler)).Unit(fault.Session, nil)
	track, got := newTrack(t), &sink{}
	track.Attach(got, relay.AllLayers)
	track.SetClassifier(classifierFunc(func(p *relay.Packet) {
		if p.Seq == 1 {
			panic("bug")
		}
	}))
	if caller.Do(func() { track.Push(packet(1, nil)) }) == nil {
		t.Error("the classifier's panic was lost")
	}
	if caller.Do(func() { track.SetSource(&source{onDemand: func(relay.LayerSet) { panic("bug") }}) }) == nil {
		t.Error("the source's panic was lost")
	}
	next := &source{}
	track.SetSource(next)
	track.Push(packet(2, nil))
	equal(t, "demands", next.demands, []relay.LayerSet{relay.AllLayers})
	equal(t, "packets", got.seqs, []uint16{2})
}
