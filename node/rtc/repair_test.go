package rtc

import (
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/node/rtc/rtpio"
	"maille/relay"
)

// keyframeCounter is a relay.Source that counts keyframe requests.
type keyframeCounter struct{ requests int }

func (*keyframeCounter) Demand(relay.LayerSet)  {}
func (*keyframeCounter) Resend(uint8, []uint16) {}
func (k *keyframeCounter) Keyframe(uint8)       { k.requests++ }

func flushCopies(s *Subscriber) {
	for at := int64(0); at != rtpio.Never; {
		at = s.peer.path.sendCopies(at)
	}
}

func TestCopiesAreSpaced(t *testing.T) {
	s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
	f := newPacketFeed(webrtc.MimeTypeVP8, 500)
	for range 10 {
		f.push(tr)
	}
	s.peer.path.copies.Store(3)
	s.answerNacks(f.at, []uint16{uint16(s.newest) - 1})
	for i, want := range []uint64{1, 1, 2, 2, 3, 3, 3} {
		if s.peer.path.sendCopies(f.at + int64(i)*10e6); s.resent.Load() != want {
			t.Errorf("%d packets resent after %d ms, want %d", s.resent.Load(), 10*i, want)
		}
	}
}

func TestCopiesLeaveRetriesAvailable(t *testing.T) {
	s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
	f := newPacketFeed(webrtc.MimeTypeVP8, 100)
	f.push(tr)
	s.peer.path.copies.Store(3)
	for try := range int64(5) {
		s.answerNacks(f.at+try*100e6, []uint16{uint16(s.newest)})
		if flushCopies(s); s.resent.Swap(0) != 3 {
			t.Errorf("NACK %d was not answered three times", try+1)
		}
	}
}

func TestAnswerToNack(t *testing.T) {
	for name, tt := range map[string]struct {
		lost, ago         int // in packets, which are 1 ms apart
		keyframeSince     bool
		resent, keyframes int
	}{
		"random loss":                {lost: 2, ago: 100, resent: 6},
		"burst":                      {lost: 30, ago: 100, resent: 30},
		"outage":                     {lost: 200, ago: 1200, keyframes: 1},
		"outage and then a keyframe": {lost: 200, ago: 1200, keyframeSince: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
			s.Select(0, 3)
			f := newPacketFeed(webrtc.MimeTypeVP8, 500)
			for i := range 2000 {
				f.key = tt.keyframeSince && i == 1990
				f.push(tr)
			}
			s.peer.engine.now = func() int64 { return f.at }
			var source keyframeCounter
			tr.SetSource(&source)
			s.peer.path.copies.Store(3)
			var seqs []uint16
			for i := range tt.lost {
				seqs = append(seqs, uint16(s.newest)-uint16(min(tt.ago, 400)-i))
			}
			s.answerNacks(f.at+int64(max(tt.ago-400, 0))*1e6, seqs)
			flushCopies(s)
			if got := int(s.resent.Load()); got != tt.resent || source.requests != tt.keyframes {
				t.Errorf("%d packets resent and %d keyframes requested", got, source.requests)
			}
		})
	}
}

func TestFrameEndIsProtectedOnLongLossyPaths(t *testing.T) {
	for _, tt := range []struct {
		lossy bool
		rtt   int64
		want  uint64
	}{{true, 100e6, 20}, {true, 20e6, 0}, {false, 100e6, 0}} {
		s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
		s.peer.path.protect.Store(tt.lossy)
		s.report = ReceiverReport{RTT: tt.rtt}
		f := newPacketFeed(webrtc.MimeTypeVP8, 500)
		for i := range 100 {
			if f.raw[1] = 0; i%5 == 4 {
				f.raw[1] = 0x80 // marker
			}
			f.push(tr)
		}
		flushCopies(s)
		if got := s.resent.Load(); got != tt.want {
			t.Errorf("%+v: %d copies", tt, got)
		}
	}
}

func TestBurstIsRepairedLongAfterKeyframe(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
	f := newPacketFeed(webrtc.MimeTypeVP8, 100)
	for sent := 10_000; sent <= 70_000; sent += 10_000 {
		for range 10_000 {
			f.push(tr)
		}
		var seqs []uint16
		for i := range uint16(30) {
			seqs = append(seqs, uint16(s.newest)-100+i)
		}
		s.answerNacks(f.at, seqs)
		if got := s.resent.Swap(0); got != 30 {
			t.Errorf("after %d packets: %d of 30 resent", sent, got)
		}
	}
}

func TestBurstLostUpstreamNeedsNoKeyframe(t *testing.T) {
	s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
	s.Select(0, 3)
	f := newPacketFeed(webrtc.MimeTypeVP8, 100)
	for range 2000 {
		f.push(tr)
	}
	var seqs []uint16
	for i := range uint16(30) {
		seqs = append(seqs, uint16(s.newest)+1+i)
	}
	f.seq += 30
	f.push(tr)
	var source keyframeCounter
	tr.SetSource(&source)
	s.answerNacks(f.at, seqs)
	if n := s.active.pending.Len(); n != 30 || source.requests != 0 {
		t.Errorf("%d packets awaited and %d keyframes requested", n, source.requests)
	}
}
