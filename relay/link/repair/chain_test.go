package repair

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

// collect runs RequestDue and returns the requested packets.
func collect(c *Chain, now, rtt int64) (asked []uint16, next int64) {
	next = c.RequestDue(now, rtt, 0, func(from uint16, mask uint32) {
		for i := range uint16(32) {
			if mask>>i&1 != 0 {
				asked = append(asked, from+i)
			}
		}
	})
	return asked, next
}

func TestChainDistinguishesLostFromSkipped(t *testing.T) {
	var c Chain
	const rtt = int64(100 * ms)
	c.Receive(65530, 0, false, 0)
	c.Receive(65533, 65530, true, 1) // 65531 and 65532 were never sent on this link
	if asked, _ := collect(&c, int64(time.Second), rtt); len(asked) != 0 {
		t.Fatalf("asked for %v, which was never sent", asked)
	}
	c.Receive(2, 1, true, int64(time.Second)) // 65534 to 1 are missing, though some may never have been sent
	asked, next := collect(&c, int64(time.Second)+minReorderWait, rtt)
	if !slices.Equal(asked, []uint16{65534, 65535, 0, 1}) {
		t.Fatalf("asked for %v", asked)
	}
	c.Receive(1, 65535, true, next-1) // repaired; its predecessor is also missing
	asked, _ = collect(&c, next+earlyRetryDelay, rtt)
	if !slices.Equal(asked, []uint16{65534, 65535}) {
		t.Fatalf("then asked for %v", asked)
	}
	c.Receive(65535, 65533, true, next+earlyRetryDelay+1)
	if asked, again := collect(&c, next+int64(time.Minute), rtt); len(asked) != 0 || again != relay.Never {
		t.Fatalf("asked for %v although nothing is missing", asked)
	}
	if c.Received != 5 || c.Repaired != 2 || c.Lost != 0 {
		t.Errorf("received %d repaired %d lost %d", c.Received, c.Repaired, c.Lost)
	}
}

// All packets of a loss burst are requested together, regardless of the order in which later packets arrive. Taking one
// round trip per packet would be too slow.
func TestChainRequestsBurstTogether(t *testing.T) {
	var c Chain
	const rtt = int64(100 * ms)
	c.Receive(1, 0, false, 0)
	c.Receive(9, 8, true, 1) // arrives before 8; 2 to 7 are lost
	c.Receive(8, 7, true, 2)
	asked, _ := collect(&c, earlyRetryDelay+2, rtt)
	if !slices.Equal(asked, []uint16{2, 3, 4, 5, 6, 7}) {
		t.Fatalf("asked for %v", asked)
	}
	for seq := uint16(7); seq > 1; seq-- {
		if _, gapped := c.Receive(seq, seq-1, true, rtt); gapped {
			t.Fatalf("the answer %d opened a gap", seq)
		}
	}
	if asked, next := collect(&c, int64(time.Minute), rtt); len(asked) != 0 || next != relay.Never {
		t.Errorf("then asked for %v", asked)
	}
}

// A packet that was repaired upstream crosses the link late, and is the only one to name its predecessor on the link.
func TestChainDetectsLossBeforeLatePacket(t *testing.T) {
	var c Chain
	c.Receive(65533, 0, false, 0)
	c.Receive(65535, 65533, true, 1)
	c.Receive(65534, 1, true, 2) // 0 and 1 are lost
	c.Receive(2, 65534, true, 3)
	if asked, _ := collect(&c, earlyRetryDelay, int64(100*ms)); !slices.Equal(asked, []uint16{0, 1}) {
		t.Errorf("asked for %v, want [0 1]", asked)
	}
}

func TestChainRetriesThenGivesUp(t *testing.T) {
	var c Chain
	c.Receive(1, 0, false, 0)
	c.Receive(3, 2, true, 0)
	now, asks := int64(0), 0
	for {
		asked, next := collect(&c, now, int64(100*ms))
		asks += len(asked)
		if next == relay.Never {
			break
		}
		now = next
	}
	if asks != maxRequests || c.Lost != 1 {
		t.Errorf("asked %d times, lost %d", asks, c.Lost)
	}
	if now > maxVideoRepairTime {
		t.Errorf("given up only after %v", time.Duration(now))
	}
	if dup, _ := c.Receive(2, 1, true, now); dup || c.Lost != 0 {
		t.Error("a late packet was treated as a duplicate or is still counted as lost")
	}
}

// A packet is not requested, or re-requested, if it would arrive too late to be played.
func TestChainSkipsLateRequests(t *testing.T) {
	for _, tc := range []struct {
		kind relay.Kind
		rtt  time.Duration
		want int
	}{
		{relay.Audio, 100 * ms, 3},
		{relay.Audio, 250 * ms, 1},
		{relay.Audio, 390 * ms, 1},
		{relay.Audio, 450 * ms, 0},
		{relay.Video, 100 * ms, 4},
		{relay.Video, 300 * ms, 3},
		{relay.Video, 600 * ms, 1},
		{relay.Video, 1100 * ms, 0},
	} {
		c := NewChain(tc.kind)
		c.Receive(1, 0, false, 0)
		c.Receive(3, 2, true, 0)
		asks, now := 0, int64(0)
		for now < relay.Never {
			asked, next := collect(c, now, int64(tc.rtt))
			asks += len(asked)
			now = next
		}
		if asks != tc.want || c.Lost != 1 || len(c.gaps) > 0 {
			t.Errorf("%v at %v: asked %d times, want %d; %d lost", tc.kind, tc.rtt, asks, tc.want, c.Lost)
		}
		if dup, _ := c.Receive(2, 1, true, int64(time.Second)); dup || c.Lost != 0 {
			t.Errorf("%v at %v: a late packet was not accepted", tc.kind, tc.rtt)
		}
	}
}

func TestChainToleratesReordering(t *testing.T) {
	var c Chain
	c.Receive(1, 0, false, 0)
	c.Receive(3, 2, true, 0)
	c.Receive(2, 1, true, int64(2*ms))
	if asked, _ := collect(&c, int64(time.Second), 0); len(asked) != 0 || c.Repaired != 0 {
		t.Errorf("asked for %v", asked)
	}
}

// Packets may arrive in any order and more than once. Each sequence number is accepted only once, and each packet that
// was sent but never arrived is requested or counted as lost.
func TestChainPassesEachPacketOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type sent struct {
			seq, prev uint16
			has       bool
		}
		var all []sent
		seq := rapid.Uint16().Draw(t, "first")
		for range rapid.IntRange(1, 60).Draw(t, "sent") {
			s := sent{seq: seq}
			if n := len(all); n > 0 {
				s.prev, s.has = all[n-1].seq, true
			}
			all = append(all, s)
			seq += rapid.Uint16Range(1, 4).Draw(t, "skip")
		}
		order := rapid.SliceOfN(rapid.IntRange(0, len(all)-1), 1, 150).Draw(t, "order")
		var c Chain
		passed := map[uint16]int{}
		for i, k := range order {
			if dup, _ := c.Receive(all[k].seq, all[k].prev, all[k].has, int64(i)); !dup {
				passed[all[k].seq]++
			}
			if len(c.gaps) > maxGaps {
				t.Fatal("more gaps than the bound")
			}
		}
		for s, n := range passed {
			if n != 1 {
				t.Fatalf("%d passed %d times", s, n)
			}
		}
	})
}

func TestHistoryLimitsRepairs(t *testing.T) {
	h := NewHistory(relay.Audio)
	if _, has, ssrc := h.Note(5, 9, false); has || !ssrc {
		t.Error("the first packet of a stream has a predecessor or lacks the SSRC")
	}
	if prev, has, ssrc := h.Note(7, 9, false); prev != 5 || !has || !ssrc {
		t.Error("second packet", prev, has, ssrc)
	}
	if _, _, ssrc := h.Note(8, 10, false); !ssrc {
		t.Error("a changed SSRC is not sent")
	}
	now := int64(0)
	for i := range maxRequests + 2 {
		now += int64(minRepairInterval)
		if got := h.MayRepair(7, now); got != (i < maxRequests) {
			t.Errorf("repeat %d: %v", i, got)
		}
	}
	if !h.MayRepair(5, now) || h.MayRepair(5, now+int64(8*ms)) {
		t.Error("a request that came twice is answered twice")
	}
	if !h.MayRepair(5, now+int64(10*ms)) {
		t.Error("the second request is not answered")
	}
	if h.MayRepair(6, now) || h.MayRepair(7+audioHistory, now) {
		t.Error("a packet that was never sent may be repaired")
	}
}

func TestHistoryAnnouncesAnSSRCAndThenRepeatsIt(t *testing.T) {
	h := NewHistory(relay.Video)
	for n := uint16(1); n <= 100; n++ {
		if _, _, sent := h.Note(n, 9, false); sent != (n <= 32 || n == 64 || n == 96) {
			t.Errorf("packet %d has the SSRC: %v", n, sent)
		}
	}
	repetition := h.DeferSSRC()
	h.Note(101, 10, false)
	h.Note(102, 10, false)
	announcement := h.DeferSSRC()
	if !repetition || announcement {
		t.Errorf("a repetition may be deferred: %v, and an announcement: %v", repetition, announcement)
	}
}

// After a pause, an encoding can resume at any sequence number, and losses are still detected.
func TestChainResumesAfterPause(t *testing.T) {
	const second = int64(1e9)
	for _, ahead := range []uint16{1, 500, 20000, 40000, 64700, 65535} {
		c := new(Chain)
		for i := range uint16(100) {
			c.Receive(i, i-1, i > 0, int64(i)*second/50)
		}
		now := 60 * second
		seq := 99 + ahead
		if duplicate, _ := c.Receive(seq, 99, true, now); duplicate {
			t.Errorf("%d ahead: taken for a duplicate", ahead)
		}
		if len(c.gaps) != 0 {
			t.Errorf("%d ahead: silence is taken for loss", ahead)
		}
		if duplicate, _ := c.Receive(seq, 99, true, now); !duplicate {
			t.Errorf("%d ahead: a duplicate passes", ahead)
		}
		if _, gapped := c.Receive(seq+2, seq+1, true, now); !gapped {
			t.Errorf("%d ahead: a loss is not noticed", ahead)
		}
	}
}
