package link

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/link/repair"
	"maille/relay/track"
)

// Clients send NACKs long before the link's own repair can arrive. NACKs for packets that the link is already repairing
// are not forwarded.
func TestNACKsAreSuppressedDuringRepair(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 50 * ms, Loss: .02})
		defer p.stop()
		sa, sb := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		got := map[uint16]bool{}
		var newest uint16
		here.Attach(sinkFunc(func(p *relay.Packet) { // simulates a client that NACKs all missing packets whenever it receives one
			got[p.Seq] = true
			newest = max(newest, p.Seq)
			var missing []uint16
			for q := max(newest, 64) - 63; q < newest; q++ {
				if !got[q] {
					missing = append(missing, q)
				}
			}
			here.Resend(0, missing)
		}), relay.AllLayers)
		sb.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		settle(3 * time.Second)
		const packets = 5000
		for seq := uint16(1); seq <= packets; seq++ {
			origin.Push(fill(seq, 1000))
			time.Sleep(4 * ms)
		}
		settle(2 * time.Second)
		lost, again := sa.Stats().Lost, sa.Stats().Answered
		t.Logf("%d lost, %d sent again, %d of %d came", lost, again, len(got), packets)
		if again > 4*lost { // a packet can be requested again, and its repair can be lost
			t.Errorf("%d packets sent again for %d lost", again, lost)
		}
		if len(got) < packets-3 {
			t.Errorf("%d of %d came", len(got), packets)
		}
		origin.Close()
		here.Close()
	})
}

// A NACK is forwarded when the link gives up on the packet, even if no further packets are lost. In this test, the
// video is static and the repair requests for its last gap are lost.
func TestNACKsAreForwardedWithoutAnotherGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 50 * ms})
		defer p.stop()
		_, sb := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		var got []uint16
		here.Attach(sinkFunc(func(p *relay.Packet) {
			got = append(got, p.Seq)
			if p.Seq == 4 {
				here.Resend(0, []uint16{3})
			}
		}), relay.AllLayers)
		sb.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		settle(3 * time.Second)
		origin.Push(fill(1, 1000))
		origin.Push(fill(2, 1000))
		time.Sleep(ms)
		p.set(p.a.host, p.b.host, conditions{Delay: 50 * ms, Loss: 1})
		origin.Push(fill(3, 1000))
		time.Sleep(ms)
		p.set(p.a.host, p.b.host, conditions{Delay: 50 * ms})
		p.set(p.b.host, p.a.host, conditions{Delay: 50 * ms, Loss: 1})
		origin.Push(fill(4, 1000))
		time.Sleep(300 * ms) // both requests are lost
		p.set(p.b.host, p.a.host, conditions{Delay: 50 * ms})
		settle(2 * time.Second)
		if !slices.Equal(got, []uint16{1, 2, 4, 3}) {
			t.Errorf("%v came, want 3 in the end", got)
		}
		origin.Close()
		here.Close()
	})
}

// Requests are counted in packets, as repairs are, even though a burst of losses produces a single request message.
func TestRequestsCountPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 5 * ms})
		defer p.stop()
		sa, sb := p.sessions(t)
		origin, here := p.track("TR_v", relay.Video)
		here.Attach(sinkFunc(func(*relay.Packet) {}), relay.AllLayers)
		sb.Pull(TrackRef{Room: "r", ID: "TR_v"}, here)
		settle(3 * time.Second)
		for seq := uint16(1); seq <= 22; seq++ {
			switch seq {
			case 11:
				p.set(p.a.host, p.b.host, conditions{Delay: 5 * ms, Loss: 1})
			case 21:
				p.set(p.a.host, p.b.host, conditions{Delay: 5 * ms})
			}
			origin.Push(fill(seq, 1000))
			time.Sleep(ms)
		}
		settle(time.Second)
		if asked, answered := sb.Stats().Asked, sa.Stats().Answered; asked < 10 || answered < 10 {
			t.Errorf("%d packets asked for and %d sent again of 10 that were lost", asked, answered)
		}
		origin.Close()
		here.Close()
	})
}

// If a subscriber still wants packets that the link has given up on, each of them is requested exactly once more.
func TestNACKsAreForwardedWhenTheLinkGivesUp(t *testing.T) {
	var c repair.Chain
	const rtt = int64(100 * ms)
	s := bareSession(t)
	here := track.New("TR_v", relay.Video, "")
	u := &Upstream{s: s, track: here, done: make(chan struct{})}
	forwarded := func(chain *repair.Chain) (out []uint32) {
		u.forwardNACKs(1, chain)
		for _, c := range drain(&s.control) {
			out = append(out, c.GetResend().Seqs...)
		}
		return out
	}
	u.Resend(1, []uint16{7, 7})
	if got := forwarded(nil); !slices.Equal(got, []uint32{7}) {
		t.Errorf("%v forwarded before anything came", got)
	}
	c.Receive(1, 0, false, 0)
	c.Receive(4, 3, true, 0) // 3 is lost, and possibly 2
	u.Resend(1, []uint16{2, 3, 1, 9})
	if got := forwarded(&c); !slices.Equal(got, []uint32{9}) {
		t.Errorf("%v forwarded, the link asks for 2 and 3 and has 1", got)
	}
	c.Receive(2, 1, true, 1)
	for now := int64(0); now < relay.Never; {
		now = c.RequestDue(now, rtt, 0, func(uint16, uint32) {})
		u.Resend(1, []uint16{3})
		if got := forwarded(&c); now < relay.Never && len(got) > 0 {
			t.Errorf("%v forwarded while the link asks for it", got)
		} else if now == relay.Never && !slices.Equal(got, []uint32{3}) {
			t.Errorf("%v forwarded when the link gave up", got)
		}
	}
	if got := forwarded(&c); len(got) > 0 {
		t.Errorf("%v forwarded again", got)
	}
	u.Resend(1, make([]uint16, 10))
	for q := range uint16(3 * maxResend) {
		u.Resend(1, []uint16{1000 + q})
	}
	if got := forwarded(&c); len(got) != maxResend {
		t.Errorf("%d forwarded, %d at most", len(got), maxResend)
	}
	u.Resend(relay.MaxSpatial, []uint16{1})
}
