package link

import (
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/track"
)

func TestLaneCount(t *testing.T) {
	for _, c := range []struct {
		datagrams, fullSize uint64
		current, want       laneCount
	}{
		{0, 0, laneCount{}, laneCount{1, 0}},
		{4999, 4999, laneCount{1, 0}, laneCount{1, 0}},
		{5000, 500, laneCount{1, 0}, laneCount{2, 0}},
		{2500, 2500, laneCount{2, 0}, laneCount{2, 0}},
		{2499, 2499, laneCount{4, 1}, laneCount{1, 0}},
		{30_000, 19_999, laneCount{1, 0}, laneCount{4, 0}},
		{20_000, 20_000, laneCount{1, 0}, laneCount{4, 1}},
		{10_000, 10_000, laneCount{4, 1}, laneCount{4, 1}},
		{9999, 9999, laneCount{4, 1}, laneCount{4, 0}},
		{1e6, 1e6, laneCount{1, 0}, laneCount{4, 7}},
	} {
		if got := c.current.next(c.datagrams, c.fullSize); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestChooseLanes(t *testing.T) {
	for name, c := range map[string]struct {
		count      laneCount
		open, want laneSet
	}{
		"quiet again": {laneCount{1, 0}, laneSet{[]int{0, 1, 2, 3}, []int{4}}, laneSet{[]int{0}, []int{}}},
		"congested":   {laneCount{1, 1}, laneSet{[]int{0, 1, 2, 3}, []int{4}}, laneSet{[]int{0}, []int{4}}},
		"firewall":    {laneCount{4, 1}, laneSet{[]int{0, 1, 2, 3, 4}, nil}, laneSet{[]int{0, 1, 2, 3, 4}, nil}},
	} {
		if got := c.count.choose(c.open); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestStreamChangesLanesOnlyAfterAPause(t *testing.T) {
	for _, c := range []struct {
		pause, cpuWait time.Duration
		inUse          []int
		want           int
	}{
		{5 * ms, 0, []int{0, 1}, 1},
		{20 * ms, 0, []int{0, 1}, 0},
		{20 * ms, 10 * ms, []int{0, 1}, 1},
		{20 * ms, 10 * ms, []int{0}, 0},
	} {
		s := bareSession(t)
		s.lanes.inUse.Store(&laneSet{shared: c.inUse})
		s.delay.rtt.Store(int64(30 * ms))
		s.liveness.slowestResponse.Store(int64(30*ms + c.cpuWait))
		o := &outStream{track: track.New("TR", relay.Audio, ""), lane: 1}
		s.lanes.route(o, int64(c.pause))
		o.track.Close()
		if o.lane != c.want {
			t.Errorf("%+v: lane %d", c, o.lane)
		}
	}
}

// packetsByLane returns how many QUIC packets each open lane of a session has sent.
func packetsByLane(s *Session) (packets []uint64) {
	for i := range s.lanes.open {
		if l := s.lanes.open[i].Load(); l != nil {
			packets = append(packets, l.conn.QUIC().ConnectionStats().PacketsSent)
		}
	}
	return packets
}

// The busy link has half the bitrate that would give it a second flow. Every track stays in order.
func TestLanesShareTheWorkOnOneFlow(t *testing.T) {
	skipIfSlow(t)
	for _, c := range []struct{ participants, lanes int }{{20, 1}, {130, linkPortLanes}} {
		synctest.Test(t, func(t *testing.T) {
			ld := load{
				videos: c.participants, videoPPS: 125, size: 700, audios: c.participants,
				warm: time.Second, measured: 500 * ms,
			}
			var before, after []uint64
			x := deliver(t, conditions{Delay: 10 * ms}, ld, func(p *pair, at time.Duration) {
				switch at {
				case ld.warm:
					before = packetsByLane(p.a.Session("b"))
				case ld.warm + ld.measured:
					after = packetsByLane(p.a.Session("b"))
					locked(&p.a.sockets.mu, func() {
						if n := len(p.a.sockets.own); n > 0 {
							t.Errorf("%d additional ports", n)
						}
					})
				}
			})
			if len(before) != c.lanes || len(after) != c.lanes {
				t.Fatalf("packets by lane: %v, then %v; want %d lanes", before, after, c.lanes)
			}
			for i := range after {
				if sent := int(after[i] - before[i]); sent < x.video.sent/c.lanes*8/10 {
					t.Errorf("lane %d of %d has sent %d packets of %d", i, c.lanes, sent, x.video.sent)
				}
			}
			if x.video.within(12*ms) < 1 || x.audio.within(12*ms) < 1 || x.video.disorder+x.audio.disorder > 0 ||
				x.b.Asked > 0 {
				t.Errorf("video %v, audio %v, %d repair requests", &x.video, &x.audio, x.b.Asked)
			}
		})
	}
}

// A link that has spread over several lanes leaves NewReno as much of a bottleneck as one whose peer supports only one.
// Behind a deep buffer, the share varies between 55 and 75% from run to run with any number of lanes, because NewReno's
// cycle outlasts the test. That case only checks that the link has returned to one lane.
func TestLanesTakeNoLargerShare(t *testing.T) {
	fasttest.OnlyIfFull(t)
	skipIfSlow(t)
	t.Run("shallow buffer", func(t *testing.T) {
		narrow := conditions{Delay: 10 * ms, Rate: 80e6, Queue: 60_000}
		one, several := shareOfBottleneck(t, narrow, 1), shareOfBottleneck(t, narrow, maxLanes)
		t.Logf("the link has %.0f%% with one lane and %.0f%% with several", 100*one, 100*several)
		if several > one+.1 {
			t.Error("the lanes take a larger share")
		}
	})
	t.Run("deep buffer", func(t *testing.T) {
		shareOfBottleneck(t, conditions{Delay: 10 * ms, Rate: 80e6, Queue: 600_000}, maxLanes)
	})
}

// shareOfBottleneck returns what a link of 100 Mbit/s carries, once its path narrows and a bulk transfer starts. It
// checks that the link has returned to lane 0 by then.
func shareOfBottleneck(t *testing.T, narrow conditions, laneLimit int) (share float64) {
	synctest.Test(t, func(t *testing.T) {
		ld := cameras
		ld.videos, ld.warm, ld.measured = 60, 4*time.Second, 8*time.Second
		var got atomic.Int64
		var before uint64
		var packetsBefore []uint64
		var stop func()
		deliver(t, conditions{Delay: narrow.Delay}, ld, func(p *pair, at time.Duration) {
			s := p.a.Session("b")
			if lanes := s.lanes.count(); at >= ld.warm+200*ms && lanes != 1 {
				t.Errorf("%d lanes after %v", lanes, at)
			}
			switch at {
			case 0:
				synctest.Wait()
				s.lanes.limit = laneLimit
			case time.Second:
				if lanes := s.Stats().Lanes; lanes < min(laneLimit, 3) {
					t.Errorf("%d lanes before the congestion", lanes)
				}
				p.Path("west", "east", narrow)
				stop = bulkTransfer(t, p, &got)
			case ld.warm:
				before, packetsBefore = p.b.Session("a").Stats().Received.Bytes, packetsByLane(s)
			case ld.warm + ld.measured:
				received := p.b.Session("a").Stats().Received.Bytes - before
				share = 8 * float64(received) / ld.measured.Seconds() / narrow.Rate
				stop()
				packets := packetsByLane(s)
				for i := 1; i < len(packets); i++ {
					sent, primary := packets[i]-packetsBefore[i], packets[0]-packetsBefore[0]
					if sent > primary/20 { // in turns, it would send as many as lane 0
						t.Errorf("lane %d has sent %d packets, and lane 0 %d", i, sent, primary)
					}
				}
			}
		})
	})
	return share
}
