package rtc

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/relay"
	"maille/relay/track"
)

func count(packets []rtp.Packet, seq uint16) (n int) {
	for _, p := range packets {
		if p.PayloadType == 97 { // retransmission format
			if uint16(p.Payload[0])<<8|uint16(p.Payload[1]) == seq {
				n++
			}
		} else if p.SequenceNumber == seq {
			n++
		}
	}
	return n
}

// A packet that reaches this node late is sent exactly once, as soon as it arrives, however often the client NACKed it.
// The node does not NACK upstream until the upstream hop has had time to repair the loss.
func TestLatePacketAnswersItsNack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &recordingSource{}
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)
		defer tr.Close()
		tr.SetSource(src)
		s, k := watch(t, tr, Down{MaxSpatial: 0, MaxTemporal: 3}, relay.Now)
		cam := &camera{now: relay.Now, seq: 65530}
		push := func(n int) {
			for range n {
				tr.Push(cam.next())
				time.Sleep(5 * time.Millisecond)
			}
			synctest.Wait()
		}
		push(10)
		missing := cam.next()
		tr.Push(cam.next())
		gap := k.got()[10].SequenceNumber - 1
		if k.got()[9].SequenceNumber != gap-1 {
			t.Fatal("no number is kept for what is missing")
		}
		nack := func() { s.answerNacks(relay.Now(), []uint16{gap}) }

		nack()
		push(4)
		nack()
		if n := len(src.nacks()); n != 0 {
			t.Errorf("asked upstream %d times within 20 ms", n)
		}
		for range 10 {
			push(4)
			nack()
		}
		if c := src.nacks(); len(c) == 0 || len(c) > 3 || slices.ContainsFunc(c, func(o uint16) bool { return o != missing.Seq }) {
			t.Errorf("asked upstream for %v in 200 ms", c)
		}
		if n := count(k.got(), gap); n != 0 {
			t.Fatalf("%d packets before there is one", n)
		}
		missing.Arrived = relay.Now()
		tr.Push(missing)
		synctest.Wait()
		nack() // this NACK is sent while the packet is in flight
		if n := count(k.got(), gap); n != 1 {
			t.Errorf("sent %d times when it came", n)
		}
		if trafficOf(s).Resent != 0 {
			t.Error("the first time counts as a repair")
		}
		before := len(src.nacks())
		push(40)
		if len(src.nacks()) != before || s.state().pending.Len() != 0 {
			t.Error("still asked for after it came")
		}
		nack() // this NACK means that the packet was lost
		if n := count(k.got(), gap); n != 2 {
			t.Errorf("sent %d times", n)
		}
	})
}

// The node eventually stops waiting for a packet that never arrives.
func TestLostPacketIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &recordingSource{}
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)
		defer tr.Close()
		tr.SetSource(src)
		s, k := watch(t, tr, Down{MaxSpatial: 0, MaxTemporal: 3}, relay.Now)
		cam := &camera{now: relay.Now, seq: 1}
		for n := range 2000 {
			p := cam.next()
			if n%20 == 10 {
				p.Release()
				continue
			}
			tr.Push(p)
			if n%20 == 11 {
				out := k.got()
				s.answerNacks(relay.Now(), []uint16{out[len(out)-1].SequenceNumber - 1})
			}
			time.Sleep(5 * time.Millisecond)
		}
		for range 4 {
			time.Sleep(250 * time.Millisecond)
			locked(&s.mu, func() { s.tick(relay.Now()) })
		}
		if n := len(src.nacks()); n == 0 || n > 3*100 {
			t.Errorf("%d requests for 100 packets", n)
		}
		if n := s.state().pending.Len(); n != 0 {
			t.Errorf("%d packets are still waited for", n)
		}
	})
}

// A link between nodes repairs its own packet loss. A client that NACKs immediately and repeatedly causes no extra
// traffic and misses no packets.
func TestLinkLossCausesNoNackStorm(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRelayed(t, sim.Path{Delay: 50 * time.Millisecond, Loss: 0.03})
		defer r.close()
		s, k := watch(t, r.here, Down{MaxSpatial: 0, MaxTemporal: 3}, relay.Now)
		time.Sleep(200 * time.Millisecond)
		cam := &camera{now: relay.Now, seq: 65000}
		nacked := 0
		for i := range 3000 {
			r.origin.Push(cam.next())
			time.Sleep(4 * time.Millisecond)
			if i%5 == 0 { // like a browser, NACK all missing packets every 20 ms
				missing := holes(k.got())
				nacked += len(missing)
				s.answerNacks(relay.Now(), missing)
			}
		}
		time.Sleep(time.Second)
		out := k.got()
		if missing := holes(out); len(missing) > 3 || len(out) < 2990 {
			t.Errorf("%d packets, %d missing for good", len(out), len(missing))
		}
		again := trafficOf(s).Resent
		t.Logf("%d packets asked for %d times, resent %d, NACKed to the publisher %d", len(out), nacked, again, len(r.src.nacks()))
		if nacked < 50 {
			t.Fatal("the path lost nothing: the test tests nothing")
		}
		if again > 10 {
			t.Errorf("%d packets resent to a client that lost none", again)
		}
		if n := len(r.src.nacks()); n > 0 {
			t.Errorf("%d requests reach the publisher, who lost none", n)
		}
	})
}

// holes returns the missing sequence numbers among the last 300.
func holes(packets []rtp.Packet) (missing []uint16) {
	seen := make(map[uint16]bool)
	var last uint16
	for _, p := range packets {
		seq := p.SequenceNumber
		if p.PayloadType == 97 {
			seq = uint16(p.Payload[0])<<8 | uint16(p.Payload[1])
		}
		if len(seen) == 0 || int16(seq-last) > 0 {
			last = seq
		}
		seen[seq] = true
	}
	for seq := last - uint16(min(300, len(seen)-1)); len(seen) > 0 && seq != last; seq++ {
		if !seen[seq] {
			missing = append(missing, seq)
		}
	}
	return missing
}
