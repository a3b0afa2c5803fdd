package link

import (
	"testing"

	"maille/relay"
	"maille/relay/track"
	"maille/relay/wire"
)

// queueOf returns a session that has only a queue, and one stream of each given kind.
func queueOf(kinds ...relay.Kind) (*Session, []*outStream) {
	s := new(Session)
	s.queue.init()
	var outs []*outStream
	for i, k := range kinds {
		outs = append(outs, &outStream{s: s, handle: uint16(i), track: track.New("TR", k, "")})
	}
	return s, outs
}

// Packets for a stream that has just ended are counted as not_wanted. Counting them as overload would make the link
// shed other layers.
func TestEndedStreamIsNotOverload(t *testing.T) {
	s, outs := queueOf(relay.Video)
	s.queue.removeStream(outs[0])
	p := fill(1, 100)
	s.queue.push(entry{p: p, out: outs[0]})
	p.Release()
	if d := s.counters.drops.Snapshot(); d["queue_full"] != 0 || d["not_wanted"] != 1 {
		t.Errorf("drops: %v", d)
	}
}

func TestOnlySmallVideoWaitsForTheCadence(t *testing.T) {
	s, outs := queueOf(relay.Video, relay.Audio)
	defer s.queue.release()
	s.queue.cadence = new(relay.Cadence)
	woken := func() bool {
		select {
		case <-s.queue.ready:
			return true
		default:
			return false
		}
	}
	wakes := func(e entry, encoding uint8) bool {
		e.p = fill(1, 100)
		e.p.Encoding = encoding
		s.queue.push(e)
		e.p.Release()
		return woken()
	}
	tile := entry{out: outs[0]}
	if !wakes(tile, 0) {
		t.Error("small video waits on an idle node")
	}
	s.queue.cadence.Beat(true)
	if wakes(tile, 0) {
		t.Error("small video does not wait on a busy node")
	}
	if s.queue.cadence.Beat(true); !woken() {
		t.Error("the beat does not wake the bundler")
	}
	if !wakes(tile, 1) || !wakes(entry{out: outs[1]}, 0) {
		t.Error("large video or audio waits")
	}
	if !wakes(entry{out: outs[0], repair: true}, 0) || !wakes(entry{out: outs[0], replayed: true}, 0) {
		t.Error("a repair or a replay waits")
	}
}

func TestFullQueueDropsOldestVideoFirst(t *testing.T) {
	s, outs := queueOf(relay.Video, relay.Video, relay.Audio)
	defer s.queue.release()
	now := int64(0)
	push := func(o *outStream, seq int) {
		now++
		p := fill(uint16(seq), 100)
		s.queue.push(entry{p: p, out: o, at: now})
		p.Release()
	}
	for i := range minVideoQueued {
		push(outs[i%2], i/2)
	}
	for i := range 100 {
		push(outs[2], i)
		push(outs[0], minVideoQueued/2+i)
	}
	if got := s.counters.drops.Snapshot()["queue_full"]; got != 100 {
		t.Fatalf("%d dropped, want 100", got)
	}
	if outs[0].dropped.Load() != 50 || outs[1].dropped.Load() != 50 || outs[2].dropped.Load() != 0 {
		t.Errorf("dropped of each stream: %d %d %d", outs[0].dropped.Load(), outs[1].dropped.Load(), outs[2].dropped.Load())
	}
	first := map[*outStream]int{}
	pops := 0
	for {
		e, ok := s.queue.pop(now, func(entry) { t.Error("late") })
		if !ok {
			break
		}
		pops++
		if _, seen := first[e.out]; !seen {
			first[e.out] = int(e.p.Seq)
		}
		e.p.Release()
	}
	if pops != minVideoQueued || first[outs[0]] != 50 || first[outs[1]] != 50 {
		t.Errorf("%d left, the first are %d and %d", pops, first[outs[0]], first[outs[1]])
	}
	for i := range 100 {
		e, ok := s.queue.popAudio()
		if !ok || int(e.p.Seq) != i {
			t.Fatalf("audio %d missing", i)
		}
		e.p.Release()
	}
	for i := range minAudioQueued + 5 {
		push(outs[2], i)
	}
	if e, _ := s.queue.popAudio(); e.p.Seq != 5 {
		t.Errorf("oldest audio is %d, want 5", e.p.Seq)
	} else {
		e.p.Release()
	}
}

func TestQueueIsFairBetweenStreams(t *testing.T) {
	s, outs := queueOf(relay.Video, relay.Video)
	defer s.queue.release()
	for i := range 900 {
		p := fill(uint16(i), 1100)
		s.queue.push(entry{p: p, out: outs[0]})
		if i < 100 {
			s.queue.push(entry{p: p, out: outs[1]})
		}
		p.Release()
	}
	var n [2]int
	for range 200 {
		e, _ := s.queue.pop(0, nil)
		n[e.out.handle]++
		e.p.Release()
	}
	if n[1] < 95 {
		t.Errorf("of 200 packets the small stream sent %d", n[1])
	}
}

func TestQueueDropsLatePackets(t *testing.T) {
	s, outs := queueOf(relay.Video)
	p := fill(1, 100)
	s.queue.push(entry{p: p, out: outs[0], at: 1})
	p.Release()
	late := 0
	if _, ok := s.queue.pop(2+maxVideoWait, func(e entry) { late++; e.p.Release() }); ok || late != 1 {
		t.Error("an old packet was sent")
	}
	if s.queue.videoCount != 0 || len(s.queue.active) != 0 {
		t.Error("queue not empty")
	}
}

func TestPushAllocatesNothing(t *testing.T) {
	s, outs := queueOf(relay.Video, relay.Audio)
	defer s.queue.release()
	p := fill(1, 1000)
	defer p.Release()
	for _, o := range outs {
		o.layers.Store(uint32(relay.AllLayers))
	}
	b := &bundler{s: s}
	via := withBareLane(s, wire.MaxDatagram)
	if n := testing.AllocsPerRun(1000, func() {
		outs[0].Push(p)
		outs[1].Push(p)
		bundle := wire.NewBundle(newDatagram(), wire.TypeMedia, wire.MaxDatagram)
		if e := b.nextAudio(); !b.add(&bundle, e, via) {
			t.Fatal("audio did not fit")
		}
		b.fill(&bundle, via, relay.Now())
		b.send(&bundle, via, 1)
		freeDatagram(<-via.queue)
	}); n != 0 {
		t.Errorf("%v allocations per packet pair", n)
	}
}
