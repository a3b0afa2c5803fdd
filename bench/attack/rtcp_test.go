package attack

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"maille/bench/integration"

	"github.com/pion/rtcp"
)

// keyframesIn returns the maximum number of keyframe requests that a publisher may receive in d: one immediately, and
// then one per layer every 500 ms.
func keyframesIn(d time.Duration) uint64 { return 1 + uint64(d/(500*time.Millisecond)) }

// ssrcOf returns the SSRC with which a client receives a track.
func (s *fixture) ssrcOf(c *integration.Client, sid string) uint32 {
	s.t.Helper()
	for _, t := range c.Subscriber().GetReceivers() {
		if t.Track() != nil && t.Track().ID() == sid {
			return uint32(t.Track().SSRC())
		}
	}
	s.t.Fatalf("%s is not received", sid)
	return 0
}

// video returns ann's video flow.
func (s *fixture) video() *flow {
	for _, f := range s.flows {
		if f.name == "video of ann" {
			return f
		}
	}
	return nil
}

// watcher joins a client to the victims' room and waits until it receives ann's video. It returns the client and the
// video's SSRC.
func (s *fixture) watcher(identity string) (*integration.Client, uint32) {
	s.t.Helper()
	guest := s.join(victims, identity)
	sid := s.video().sent.Info.Sid
	guest.WaitPackets(sid, 5)
	return guest, s.ssrcOf(guest, sid)
}

// One subscriber requests 1,000 keyframes per second, alternating between PLI and FIR with new sequence numbers.
func TestKeyframeStorm(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest, ssrc := s.watcher("guest")
		before := s.video().sent.Keyframes.Load()
		for i := range 3000 {
			var p rtcp.Packet = &rtcp.PictureLossIndication{MediaSSRC: ssrc}
			if i%2 == 1 {
				p = &rtcp.FullIntraRequest{MediaSSRC: ssrc, FIR: []rtcp.FIREntry{{SSRC: ssrc, SequenceNumber: uint8(i)}}}
			}
			s.check(guest.Subscriber().WriteRTCP([]rtcp.Packet{p}))
			time.Sleep(time.Millisecond)
		}
		got := s.video().sent.Keyframes.Load() - before
		if got > keyframesIn(3*time.Second) || got == 0 {
			t.Errorf("the publisher got %d requests in 3 s, want at most %d", got, keyframesIn(3*time.Second))
		}
	})
}

// Many subscribers request a keyframe at the same time. The publisher gets one request.
func TestKeyframeCrowd(t *testing.T) {
	runAttack(t, func(s *fixture) {
		type one struct {
			c    *integration.Client
			ssrc uint32
		}
		var crowd []one
		for i := range 30 {
			c, ssrc := s.watcher(fmt.Sprint("guest-", i))
			crowd = append(crowd, one{c, ssrc})
		}
		time.Sleep(5 * time.Second) // let the keyframe requests caused by the joins finish
		before := s.video().sent.Keyframes.Load()
		for _, w := range crowd {
			s.check(w.c.Subscriber().WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: w.ssrc}}))
			time.Sleep(3 * time.Millisecond)
		}
		time.Sleep(time.Second)
		if got := s.video().sent.Keyframes.Load() - before; got > 2 || got == 0 {
			t.Errorf("the publisher got %d requests, want one or two", got)
		}
	})
}

// A subscriber repeatedly sends NACKs for all packets. Retransmissions make up at most a tenth of the bytes that it
// receives, and no packet is retransmitted more than three times.
func TestNACKStorm(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest, ssrc := s.watcher("guest")
		time.Sleep(5 * time.Second)
		known := make(map[uint32]bool)
		for _, f := range s.flows {
			known[s.ssrcOf(guest, f.sent.Info.Sid)] = true
		}
		first, again, times := 0, 0, make(map[uint16]int)
		var mu sync.Mutex
		highest := uint16(0)
		s.tap(func(from, to netip.AddrPort, b []byte) {
			p := datagram{from, to, b}
			if from != s.media || !p.rtp() || to.Addr() != netip.MustParseAddr("10.1.0.4") {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			switch size := len(b); {
			case binary.BigEndian.Uint32(b[8:]) == ssrc:
				highest = max(highest, binary.BigEndian.Uint16(b[2:]))
				first += size
				times[binary.BigEndian.Uint16(b[2:])]++
			case !known[binary.BigEndian.Uint32(b[8:])]: // an RTX packet
				again += size
			}
		})
		for range 300 {
			mu.Lock()
			top := highest
			mu.Unlock()
			s.check(guest.Subscriber().WriteRTCP([]rtcp.Packet{nackBefore(ssrc, top)}))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(3 * time.Second) // the node updates its metrics every two seconds
		mu.Lock()
		defer mu.Unlock()
		// The budget is 10% of the bytes sent since the guest joined, plus a session's initial burst of 32 kB.
		if limit := first/10 + videoBytes*30*5/10 + 33<<10; again > limit || again == 0 {
			t.Errorf("%d bytes sent again beside %d, want at most %d", again, first, limit)
		}
		for seq, n := range times {
			if n > 4 {
				t.Errorf("packet %d was sent %d times", seq, n)
			}
		}
		if asked := s.c.Metrics(node)[`maille_client_nacks_total{direction="in",kind="video"}`]; asked < 300*256 {
			t.Errorf("%v packets asked for are counted", asked)
		}
	})
}

// A subscriber sends false feedback: transport-wide reports with erratic timestamps for packets that were never sent,
// REMB with extremely low and high bitrates, and receiver reports of total loss.
func TestFalseFeedback(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest, ssrc := s.watcher("guest")
		rng := rand.New(rand.NewPCG(3, 4))
		for i := range 1000 {
			base := uint16(rng.UintN(1 << 16))
			twcc := &rtcp.TransportLayerCC{
				Header:     rtcp.Header{Count: rtcp.FormatTCC, Type: rtcp.TypeTransportSpecificFeedback},
				SenderSSRC: 1, MediaSSRC: ssrc, BaseSequenceNumber: base, PacketStatusCount: 8,
				ReferenceTime: rng.Uint32N(1 << 24), FbPktCount: uint8(i),
				PacketChunks: []rtcp.PacketStatusChunk{&rtcp.RunLengthChunk{
					Type: rtcp.TypeTCCRunLengthChunk, PacketStatusSymbol: rtcp.TypeTCCPacketReceivedLargeDelta, RunLength: 8,
				}},
			}
			for range 8 {
				twcc.RecvDeltas = append(twcc.RecvDeltas, &rtcp.RecvDelta{
					Type: rtcp.TypeTCCPacketReceivedLargeDelta, Delta: (int64(rng.IntN(1<<16)) - 1<<15) * 250,
				})
			}
			twcc.Header.Length = uint16(twcc.MarshalSize()/4 - 1)
			report := &rtcp.ReceiverReport{SSRC: 1, Reports: []rtcp.ReceptionReport{{
				SSRC: ssrc, FractionLost: 255, TotalLost: 1<<24 - 1, LastSequenceNumber: rng.Uint32(), Jitter: rng.Uint32(),
				LastSenderReport: rng.Uint32(), Delay: rng.Uint32(),
			}}}
			remb := &rtcp.ReceiverEstimatedMaximumBitrate{SenderSSRC: 1, Bitrate: float32(uint64(1) << (i % 64)), SSRCs: []uint32{ssrc}}
			if i%3 == 0 {
				remb.Bitrate = 0
			}
			for _, p := range []rtcp.Packet{twcc, report, remb} {
				_ = guest.Subscriber().WriteRTCP([]rtcp.Packet{p})
			}
			time.Sleep(2 * time.Millisecond)
		}
	})
}

// A client sends malformed RTCP with oversized lengths and counts, and with unknown packet types.
func TestReportGarbage(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest, ssrc := s.watcher("guest")
		guest.PublishAudio(20)
		rng := rand.New(rand.NewPCG(5, 6))
		for i := range 2000 {
			b := make([]byte, 8+4*rng.IntN(40))
			for j := range b {
				b[j] = byte(rng.UintN(256))
			}
			b[0] = 2<<6 | byte(rng.UintN(32))
			b[1] = byte(200 + rng.UintN(8))
			binary.BigEndian.PutUint16(b[2:], uint16(len(b)/4-1))
			if len(b) >= 12 {
				binary.BigEndian.PutUint32(b[8:], ssrc)
			}
			if i%4 == 0 { // use a wrong length field
				binary.BigEndian.PutUint16(b[2:], uint16(rng.UintN(1<<16)))
			}
			raw := rtcp.RawPacket(b)
			_ = guest.Subscriber().WriteRTCP([]rtcp.Packet{&raw})
			_ = guest.Publisher().WriteRTCP([]rtcp.Packet{&raw})
			time.Sleep(time.Millisecond)
		}
	})
}

// A client sends reports about 2^16 nonexistent streams. Each stream uses memory on the node until the session ends, so
// the node quickly closes the session.
func TestReportFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest := s.join("lobby", "guest")
		for i := range uint32(1 << 12) {
			b := &rtcp.ReceiverReport{SSRC: 1}
			for j := range uint32(16) {
				b.Reports = append(b.Reports, rtcp.ReceptionReport{SSRC: 16*i + j})
			}
			if guest.Subscriber().WriteRTCP([]rtcp.Packet{b}) != nil {
				break
			}
			if i%100 == 0 {
				time.Sleep(10 * time.Millisecond)
			}
		}
		s.wantLeft(guest)
		s.wantRefused("stream", 1)
	})
}

// A client without subscriptions sends keyframe requests and reports about other participants' streams. None of them
// reaches a publisher.
func TestFeedbackAboutOthersStreams(t *testing.T) {
	runAttack(t, func(s *fixture) {
		at := make(map[uint32]bool)
		for _, p := range s.record(time.Second, func(p datagram) bool { return p.from == s.media && p.rtp() }) {
			at[binary.BigEndian.Uint32(p.b[8:])] = true
		}
		guest := s.join("lobby", "guest")
		before := s.video().sent.Keyframes.Load()
		for range 200 {
			for ssrc := range at {
				s.check(guest.Subscriber().WriteRTCP([]rtcp.Packet{
					&rtcp.PictureLossIndication{MediaSSRC: ssrc}, &rtcp.Goodbye{Sources: []uint32{ssrc}},
				}))
			}
			time.Sleep(5 * time.Millisecond)
		}
		if got := s.video().sent.Keyframes.Load() - before; got > 0 {
			t.Errorf("%d requests reached a publisher of another room", got)
		}
	})
}

// nackBefore returns a NACK for the 272 packets that precede sequence number top.
func nackBefore(ssrc uint32, top uint16) *rtcp.TransportLayerNack {
	n := &rtcp.TransportLayerNack{MediaSSRC: ssrc}
	for seq := top - 16*17; seq != top; seq += 17 {
		n.Nacks = append(n.Nacks, rtcp.NackPair{PacketID: seq, LostPackets: 0xffff})
	}
	return n
}

// newest returns a variable that holds the latest sequence number that the node has sent on a stream.
func (s *fixture) newest(at netip.Addr, ssrc uint32) *atomic.Uint32 {
	top := new(atomic.Uint32)
	s.tap(func(from, to netip.AddrPort, b []byte) {
		if p := (datagram{from, to, b}); from == s.media && to.Addr() == at && p.rtp() && binary.BigEndian.Uint32(b[8:]) == ssrc {
			top.Store(uint32(binary.BigEndian.Uint16(b[2:])))
		}
	})
	return top
}

// nackAll returns a NACK for the most recent packets of a stream, and a keyframe request.
func nackAll(ssrc uint32, top uint16) []rtcp.Packet {
	return []rtcp.Packet{nackBefore(ssrc, top), &rtcp.PictureLossIndication{MediaSSRC: ssrc}}
}
