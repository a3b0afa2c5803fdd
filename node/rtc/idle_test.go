package rtc

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/track"
)

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // the second GC empties sync.Pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A meeting of 150 participants has 22,000 video subscriptions, of which about 1,400 are shown.
func TestPausedSubscriptionTakesLessThan1kB(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	const n = 5000
	for _, wasShown := range []bool{false, true} {
		var clock atomic.Int64
		clock.Store(1e9)
		p := &Peer{engine: &Engine{now: clock.Load}}
		p.initParts()
		toNowhere(t, p)
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP8, track.WithClock(p.engine.now))
		formats := offerCodecs(relay.Video, webrtc.MimeTypeVP8, false)
		subs, before := make([]*Subscriber, n), liveHeap()
		for i := range subs {
			s := newSubscriber(p, Down{
				Sid: tr.ID(), Stream: fmt.Sprintf("PA_%012d|TR_%012d", i, i), Kind: relay.Video, Mime: tr.Mime(), Paused: !wasShown,
			}, tr)
			s.ssrc, s.rtxSSRC = uint32(2*i+1), uint32(2*i+2)
			s.negotiated(formats, nil)
			s.start()
			subs[i] = s
		}
		tr.Clock(relay.Clock{NTP: 1 << 32, Arrived: clock.Load()})
		tr.Push((&camera{now: p.engine.now}).next())
		for wasShown && subs[n-1].sent.Load() == 0 {
			runtime.Gosched() // the client's shard is forwarding the packet
		}
		now := clock.Add(2 * longPause)
		for _, s := range subs {
			if sent, _ := s.Report(); (sent > 0) != wasShown {
				t.Fatalf("%d packets sent", sent)
			}
			s.Pause(true)
			locked(&s.mu, func() { s.tick(now) })
		}
		each := (liveHeap() - before) / n
		if t.Logf("shown before %t: %d bytes each", wasShown, each); each >= 1000 {
			t.Errorf("shown before %t: a paused subscription takes %d bytes", wasShown, each)
		}
		runtime.KeepAlive(subs)
		runtime.KeepAlive(tr)
	}
}

// After an idle subscription's state was released, its stream resumes without a sequence gap, and NACKs are answered
// again.
func TestIdleSubscriptionResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)
		defer tr.Close()
		s, k := watch(t, tr, Down{MaxTemporal: 3}, relay.Now)
		c := &camera{now: relay.Now}
		play := func() {
			c.n = 0 // start with a keyframe
			for range 8 {
				tr.Push(c.next())
			}
			time.Sleep(20 * time.Millisecond)
		}
		play()
		s.Pause(true)
		time.Sleep(2 * longPause)
		locked(&s.mu, func() { s.tick(relay.Now()) })
		s.answerNacks(relay.Now(), []uint16{k.got()[0].SequenceNumber})
		if s.active != nil || s.out.selector != nil {
			t.Fatal("the state of an idle subscription is kept")
		}
		s.Pause(false)
		play()
		got := k.got()
		if len(got) != 16 || got[8].SequenceNumber != got[7].SequenceNumber+1 || int32(got[8].Timestamp-got[7].Timestamp) < 9*90_000 {
			t.Fatalf("sent %v", got)
		}
		s.answerNacks(relay.Now(), []uint16{got[9].SequenceNumber})
		if st := trafficOf(s); st.Resent != 1 {
			t.Errorf("%d retransmissions", st.Resent)
		}
	})
}
