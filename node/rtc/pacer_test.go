package rtc

import (
	"math"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/allocate"
	"maille/relay/rewrite"
)

// pacing is a pacer with a fake clock and a log of the packets that it sent.
type pacing struct {
	*pacer
	now         int64
	s           *Subscriber
	class       allocate.Class
	sentPackets []sentPacket
}

type sentPacket struct {
	seq   uint16
	at    int64
	again bool
}

func newPacing(rate float64) *pacing {
	c := &pacing{pacer: new(pacer), now: 1e9}
	c.s = &Subscriber{peer: &Peer{engine: &Engine{now: func() int64 { return c.now }}}, trafficCounters: new(trafficCounters)}
	c.s.peer.initParts()
	c.set(rate)
	return c
}

// offer submits a packet of 1,000 bytes, including headers.
func (c *pacing) offer(seq uint16, again bool) {
	p := relay.NewPacket()
	defer p.Release()
	w := paced{s: c.s, p: p, out: rewrite.Out{Seq: seq}, retransmit: again, size: 1000, class: c.class}
	if !c.enqueue(&w) {
		c.sentPackets = append(c.sentPackets, sentPacket{seq, c.now, again})
	}
}

// queuedBytes derives the size of the queued camera packets from their demand.
func (c *pacing) queuedBytes() int { return int(math.Round(c.demand * paceMaxDelay.Seconds())) }

// run advances the clock tick by tick until the queue is empty.
func (c *pacing) run() {
	for c.busy.Load() {
		c.now += int64(paceTick)
		for w, ok := c.next(c.now); ok; w, ok = c.next(c.now) {
			c.sentPackets = append(c.sentPackets, sentPacket{w.out.Seq, c.now, w.retransmit})
			w.release()
		}
	}
}

func TestNoDelayWithoutPacingRate(t *testing.T) {
	c := newPacing(0)
	for seq := range uint16(1000) {
		c.offer(seq, false)
	}
	if len(c.sentPackets) != 1000 {
		t.Fatalf("%d of 1000 packets left at once", len(c.sentPackets))
	}
}

// After an initial burst of a few milliseconds, a keyframe is sent in order at the pacing rate.
func TestKeyframeIsSpread(t *testing.T) {
	c := newPacing(100_000)
	start := c.now
	for seq := range uint16(40) {
		c.offer(seq, false)
	}
	c.run()
	if len(c.sentPackets) != 40 {
		t.Fatalf("%d packets left", len(c.sentPackets))
	}
	for i, l := range c.sentPackets {
		if l.seq != uint16(i) {
			t.Fatalf("packet %d left as number %d", l.seq, i)
		}
		// Allow two extra packets: one for the burst and one that is just starting.
		if maxBytes := 100_000*float64(l.at-start)/1e9 + 2*relay.BufferSize; float64(1000*i) > maxBytes {
			t.Fatalf("%d bytes after %v", 1000*i, time.Duration(l.at-start))
		}
	}
	if took := c.now - start; took > 400e6 {
		t.Fatalf("40 kB at 100 kB/s took %v", time.Duration(took))
	}
}

// The pacer exceeds its rate if packets would otherwise be queued for too long.
func TestPacerLimitsDelay(t *testing.T) {
	c := newPacing(10_000)
	start := c.now
	for seq := range uint16(100) {
		c.offer(seq, false)
	}
	c.run()
	if took := time.Duration(c.now - start); len(c.sentPackets) != 100 || took > paceMaxDelay+2*paceTick {
		t.Fatalf("%d of 100 packets took %v", len(c.sentPackets), took)
	}
}

func TestLargeScreenFrameDoesNotOverrunSlowLink(t *testing.T) {
	const link = 50_000 // 400 kbit/s
	c := newPacing(link / 3)
	c.class = allocate.Screen
	start := c.now
	for seq := range uint16(70) {
		c.offer(seq, false)
	}
	c.run()
	took := time.Duration(c.now - start)
	if len(c.sentPackets) != 70 || 70_000/took.Seconds() > link || took > paceScreenDelay+2*paceTick {
		t.Fatalf("%d of 70 packets took %v", len(c.sentPackets), took)
	}
}

func TestRetransmissionsHavePriority(t *testing.T) {
	c := newPacing(50_000)
	for seq := range uint16(10) {
		c.offer(seq, false)
	}
	c.offer(1000, true)
	first := len(c.sentPackets)
	c.run()
	if got := c.sentPackets[first]; !got.again {
		t.Fatalf("number %d left before the repair", got.seq)
	}
}

func TestInterpreterDoesNotWaitForASlide(t *testing.T) {
	c := newPacing(50_000)
	c.class = allocate.Screen
	for seq := range uint16(60) {
		c.offer(seq, false)
	}
	c.class = allocate.Interpreter
	c.offer(1000, false)
	first := len(c.sentPackets)
	c.run()
	if got := c.sentPackets[first]; got.seq != 1000 {
		t.Fatalf("the slide's packet %d left first", got.seq)
	}
}

// A keyframe discards the queued packets of its own video, but not those of other videos.
func TestKeyframeDiscardsQueuedPackets(t *testing.T) {
	c := newPacing(20_000)
	for seq := range uint16(10) {
		c.offer(seq, false)
	}
	c.offer(3, true)
	other := &Subscriber{peer: c.s.peer, trafficCounters: c.s.trafficCounters}
	mine := c.s
	c.s = other
	c.offer(500, false)
	c.s = mine
	first := len(c.sentPackets)
	p := relay.NewPacket()
	c.enqueue(&paced{s: c.s, p: p, out: rewrite.Out{Seq: 10}, key: true, size: 1000})
	p.Release()
	if c.queuedBytes() != 2000 {
		t.Fatalf("%d bytes wait, want the other's packet and the keyframe", c.queuedBytes())
	}
	c.run()
	if got := c.sentPackets[first:]; len(got) != 2 || got[0].seq != 500 || got[1].seq != 10 {
		t.Fatalf("%+v left", got)
	}
}

// If pacing is disabled while packets are queued, they are still sent in order, ahead of newer packets.
func TestDisablingPacerKeepsOrder(t *testing.T) {
	c := newPacing(20_000)
	for seq := range uint16(20) {
		c.offer(seq, false)
	}
	c.set(0)
	for seq := uint16(20); seq < 30; seq++ {
		c.offer(seq, false)
	}
	c.run()
	for i, l := range c.sentPackets {
		if l.seq != uint16(i) {
			t.Fatalf("packet %d left as number %d", l.seq, i)
		}
	}
	if len(c.sentPackets) != 30 {
		t.Fatalf("%d packets left", len(c.sentPackets))
	}
}

// The queue is bounded, and is released when the peer closes. The packet pool would detect a double release or a leak.
func TestPacerIsBoundedAndReleasesPackets(t *testing.T) {
	c := newPacing(1000)
	for seq := range uint16(3 * paceQueueLimit) {
		c.offer(seq, false)
	}
	if n := c.urgent.Len() + c.video.Len(); n != paceQueueLimit {
		t.Fatalf("%d packets wait", n)
	}
	if got := c.s.drops.Snapshot()[relay.DropShed.String()]; got < 2*paceQueueLimit-2 {
		t.Fatalf("%d packets counted as dropped", got)
	}
	c.close()
	if c.queuedBytes() != 0 || c.busy.Load() {
		t.Fatalf("%d bytes wait after the end", c.queuedBytes())
	}
	c.offer(1, false)
	if c.video.Len() != 0 {
		t.Fatal("a packet waits after the end")
	}
}

// On a congested link, packets from before the latest keyframe are not retransmitted.
func TestCongestedLinkSkipsOutdatedRetransmissions(t *testing.T) {
	for _, tt := range []struct {
		rate float64
		want uint64 // retransmissions when NACKing one packet before the keyframe and one after
	}{{0, 2}, {1e6, 1}} {
		s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
		f := newPacketFeed(webrtc.MimeTypeVP8, 500)
		for range 100 {
			f.push(tr)
		}
		before := uint16(s.newest) - 10
		f.key = true
		for range 20 {
			f.push(tr)
		}
		s.peer.path.pacer.set(tt.rate)
		s.answerNacks(f.at, []uint16{before, uint16(s.newest) - 5})
		if got := s.resent.Load(); got != tt.want {
			t.Errorf("pace %.0f: %d packets sent again, want %d", tt.rate, got, tt.want)
		}
		s.peer.path.pacer.close()
	}
}

func TestPacingAllocatesNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("sync.Pool drops items under the race detector")
	}
	c := newPacing(100_000)
	c.sentPackets = make([]sentPacket, 0, 1<<16)
	step := func() {
		for seq := range uint16(50) {
			c.offer(seq, false)
		}
		c.run()
		c.sentPackets = c.sentPackets[:0]
	}
	step()
	if n := testing.AllocsPerRun(100, step); n > 1 { // the pool may have been emptied
		t.Errorf("%v allocations for 50 packets", n)
	}
}

func BenchmarkPacer(b *testing.B) {
	c := newPacing(1e9)
	c.sentPackets = make([]sentPacket, 0, 64)
	for b.Loop() {
		for seq := range uint16(50) {
			c.offer(seq, false)
		}
		c.run()
		c.sentPackets = c.sentPackets[:0]
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/50, "ns/packet")
}

// When a video is stopped abruptly, its queued packets are discarded and no longer raise the pacing rate.
func TestForgetDiscardsQueuedPackets(t *testing.T) {
	c := newPacing(10_000)
	for seq := range uint16(100) {
		c.offer(seq, false)
	}
	first := len(c.sentPackets)
	if c.minRate <= 10_000 {
		t.Fatal("the backlog did not raise the pacing rate")
	}
	c.forget(c.s)
	if c.run(); len(c.sentPackets) != first || c.queuedBytes() != 0 || c.minRate != 0 {
		t.Errorf("%d packets left, %d bytes wait, at least at %v", len(c.sentPackets)-first, c.queuedBytes(), c.minRate)
	}
}
