package attack

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"
)

// maxLatency is the maximum allowed latency of a victim's data message.
const maxLatency = 60 * time.Millisecond

// dataProbe tracks the data messages that ann sends to bob during an attack.
type dataProbe struct {
	s             *fixture
	sent          []time.Time
	read, fromAnn int // messages that bob received: in total, and from ann
	worst         time.Duration
}

func (s *fixture) newDataProbe() *dataProbe {
	s.t.Helper()
	s.ann.OpenData()
	return &dataProbe{s: s}
}

// send sends the next message.
func (k *dataProbe) send() {
	k.s.t.Helper()
	k.sent = append(k.sent, time.Now())
	k.s.ann.SendData(true, binary.BigEndian.AppendUint32(nil, uint32(len(k.sent)-1)))
}

// receive processes the messages that bob has received since the last call.
func (k *dataProbe) receive() {
	k.s.t.Helper()
	all := k.s.bob.Data()
	for _, p := range all[k.read:] {
		if p.ParticipantIdentity != "ann" {
			continue
		}
		if n := int(binary.BigEndian.Uint32(p.GetUser().GetPayload())); n != k.fromAnn {
			k.s.t.Fatalf("message %d of ann's after %d others", n, k.fromAnn)
		}
		k.worst = max(k.worst, time.Since(k.sent[k.fromAnn]))
		k.fromAnn++
	}
	k.read = len(all)
}

// verify checks that every message arrived once, in order and in time.
func (k *dataProbe) verify() {
	k.s.t.Helper()
	if k.fromAnn != len(k.sent) || k.worst > maxLatency {
		k.s.t.Errorf("bob has %d of %d of ann's messages, one of them %v late", k.fromAnn, len(k.sent), k.worst)
	}
}

// A client broadcasts 10,000 small messages per second, half of them reliable. The node rate-limits them before
// forwarding.
func TestDataFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		probe := s.newDataProbe()
		eve := s.join(victims, "eve")
		eve.OpenData()
		const seconds, each = 3, 10
		for ms := range seconds * 1000 {
			for range each {
				eve.SendData(ms%2 == 0, []byte("spam"))
			}
			if ms%50 == 0 {
				probe.send()
			}
			time.Sleep(time.Millisecond)
			probe.receive()
		}
		time.Sleep(time.Second)
		probe.receive()
		probe.verify()
		// The limit is 300 messages of each kind per second, with a burst of 300; see rtc.dataRate.
		if spam, limit := probe.read-probe.fromAnn, 2*(300+(seconds+1)*300); spam > limit {
			t.Errorf("%d of %d messages of the flood came to bob, want at most %d", spam, seconds*1000*each, limit)
		}
		s.wantRefused("data", 1000)
		s.wantRefused("chunk", 100) // the queue of unread messages is full
		s.wantRefused("backlog", 300)
	})
}

// A client does not read its data channel while another sends at the maximum allowed rate. The others are not delayed,
// and its own session continues.
func TestUnreadData(t *testing.T) {
	runAttack(t, func(s *fixture) {
		probe := s.newDataProbe()
		stalled := s.join(victims, "deaf")
		stop := make(chan struct{})
		defer close(stop)
		stalled.Subscriber().OnDataChannel(func(dc *webrtc.DataChannel) {
			dc.OnMessage(func(webrtc.DataChannelMessage) { <-stop })
		})
		eve := s.join(victims, "eve")
		eve.OpenData()
		for range 8 * 60 { // 7 MB, of which the stalled client's transport buffers 1 MB
			eve.SendData(true, make([]byte, 15_000))
			probe.send()
			time.Sleep(time.Second / 60)
			probe.receive()
		}
		time.Sleep(time.Second)
		probe.receive()
		probe.verify()
		stalled.Stays()
	})
}
