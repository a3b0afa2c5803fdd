package track

import (
	"slices"
	"testing"

	"maille/relay"
)

// heldQueue keeps deliveries until the test runs them.
type heldQueue struct {
	held []Delivery
	full bool
}

func (q *heldQueue) Add(d Delivery) bool {
	if !q.full {
		q.held = append(q.held, d)
	}
	return !q.full
}

func (q *heldQueue) run() (n int) {
	for _, d := range q.held {
		d.Run()
	}
	n, q.held = len(q.held), nil
	return n
}

type seqSink struct{ seqs []uint16 }

func (s *seqSink) Push(p *relay.Packet) { s.seqs = append(s.seqs, p.Seq) }
func (*seqSink) Clock(relay.Clock)      {}
func (*seqSink) Close()                 {}

func pushFrame(t *Track, seq uint16, key bool) {
	p := relay.NewPacket()
	p.Seq, p.Timestamp, p.Keyframe, p.FrameStart, p.Arrived, p.Payload = seq, uint32(seq), key, true, relay.Now(), p.Buffer()[:10]
	t.Push(p)
}

func TestPacketIsHandedOverOncePerQueue(t *testing.T) {
	track := New("TR_x", relay.Video, "video/VP8")
	defer track.Close()
	var queues [3]heldQueue
	var sinks [30]seqSink
	var taps []*Tap
	for i := range sinks {
		want := relay.AllLayers
		if i%3 == 2 {
			want = relay.Spatial(1)
		}
		taps = append(taps, track.AttachVia(&queues[i%3], &sinks[i], want))
	}
	pushFrame(track, 1, true)
	if len(sinks[0].seqs) > 0 {
		t.Error("a sink was called on the pushing goroutine")
	}
	taps[3].Detach()
	taps[3].Want(relay.Spatial(0)) // must not revive it
	if got := []int{queues[0].run(), queues[1].run(), queues[2].run()}; !slices.Equal(got, []int{1, 1, 0}) {
		t.Errorf("deliveries per queue: %v", got)
	}
	for i, s := range sinks {
		if want := i%3 != 2 && i != 3; (len(s.seqs) == 1) != want {
			t.Errorf("sink %d received %v", i, s.seqs)
		}
	}
	taps[2].Observe(relay.Spatial(0))
	queues[0].full = true
	pushFrame(track, 2, false)
	if queues[2].run(); !slices.Equal(sinks[2].seqs, []uint16{2}) || track.Stats().Drops["queue_full"] != 1 {
		t.Errorf("the observer received %v; drops: %v", sinks[2].seqs, track.Stats().Drops)
	}
}

func TestReplayPrecedesLivePacketsInAQueue(t *testing.T) {
	track := New("TR_x", relay.Video, "video/VP8")
	defer track.Close()
	var q heldQueue
	var early, late seqSink
	track.AttachVia(&q, &early, relay.AllLayers)
	pushFrame(track, 1, true)
	pushFrame(track, 2, false)
	replayed := track.AttachVia(&q, &late, relay.AllLayers).Replay(0)
	pushFrame(track, 3, false)
	if q.run(); !replayed || !slices.Equal(early.seqs, []uint16{1, 2, 3}) || !slices.Equal(late.seqs, early.seqs) {
		t.Errorf("replayed: %v; the early sink received %v, and the late one %v", replayed, early.seqs, late.seqs)
	}
}
