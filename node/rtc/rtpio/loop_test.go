package rtpio

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/track"
)

func TestScaler(t *testing.T) {
	for shards, steps := range map[int][]int{1: {1, 1}, 7: {7, 7}, 16: {2, 4, 8, 16, 16}, 48: {2, 4, 8, 16, 48}, 6: {2, 6}} {
		s, now := scaler{shards: shards, active: 1}, int64(0)
		after := func(d int64, total float64) int {
			for end := now + d; now < end; {
				now += balanceInterval
				s.update(min(total/float64(s.active), 1), now)
			}
			return s.active
		}
		if n := after(2*shrinkDelay, .5); n != 1 {
			t.Errorf("%d shards: half a core of work has %d loops", shards, n)
		}
		after(balanceInterval, 100)
		if n := after(balanceInterval, .5); n != 1 {
			t.Errorf("%d shards: one pause leads to %d loops", shards, n)
		}
		for i, want := range steps {
			if n := after(2*balanceInterval, 100); n != want {
				t.Errorf("%d shards: %d loops after %d saturated intervals, want %d", shards, n, 2*(i+1), want)
			}
		}
		if n := after(shrinkDelay-balanceInterval, 0); n != shards {
			t.Errorf("%d shards: a short pause leaves %d loops", shards, n)
		}
		if n := after(8*shrinkDelay, .5); n < min(shards, 2) || n > 3 && n != 7 {
			t.Errorf("%d shards: 0.5 cores of work leave %d loops", shards, n)
		}
		if n := after(2*shrinkDelay, .1); n != 1 {
			t.Errorf("%d shards: 0.1 cores of work leave %d loops", shards, n)
		}
	}
}

// On a machine that is short of CPU time, a loop seems busy for a few intervals every now and then.
func TestPausesDoNotKeepLoopsApart(t *testing.T) {
	s := scaler{shards: 2, active: 2}
	for i := range 2 * shrinkDelay / balanceInterval {
		busiest := .1
		if i%20 == 3 || i%20 == 4 {
			busiest = .5
		}
		s.update(busiest, i*balanceInterval)
	}
	if s.active != 1 {
		t.Errorf("a quarter of a core of work has %d loops", s.active)
	}
}

// viewer is a sink that sends each packet's sequence number to a client, and records what is written to it.
type viewer struct {
	client *Client
	stream srtp.Outgoing
	pushed *sync.Map // push time by sequence number

	seqs    []uint16
	longest time.Duration // from push to write
	writes  map[int64]bool
}

func (v *viewer) Push(p *relay.Packet) {
	b := binary.BigEndian.AppendUint16(append(v.client.Begin(), 0x80, 96), p.Seq)
	defer v.client.End()
	v.client.Send(append(b, 0, 0, 0, 0, 0, 0, 0, 1), p.Payload, &v.stream)
}
func (*viewer) Clock(relay.Clock) {}
func (*viewer) Close()            {}

func (v *viewer) WriteTo(b []byte, _ net.Addr) (int, error) {
	seq, now := binary.BigEndian.Uint16(b[2:]), relay.Now()
	at, _ := v.pushed.Load(seq)
	v.seqs, v.longest, v.writes[now] = append(v.seqs, seq), max(v.longest, time.Duration(now-at.(int64))), true
	return len(b), nil
}

// audience is a track with 40 viewers on a server with 8 shards.
type audience struct {
	server  *Server
	track   *track.Track
	viewers []*viewer
	pushed  sync.Map
	next    uint16
	cadence relay.Cadence
}

func newAudience(t *testing.T) *audience {
	a := &audience{track: track.New("TR_x", relay.Audio, "audio/opus")}
	a.server = NewServer(Config{UDP: &wire{done: make(chan struct{})}, Now: relay.Now, Shards: 8, Cadence: &a.cadence})
	for i := range uint16(40) {
		v := &viewer{client: a.server.NewClient(nil, nil, 0), pushed: &a.pushed, writes: make(map[int64]bool)}
		if err := v.client.SetKeys(srtp.AEADAES128GCM, make([]byte, srtp.AEADAES128GCM.KeyMaterial()), true); err != nil {
			t.Fatal(err)
		}
		v.client.SetRoute(Route{To: netip.AddrPortFrom(clientAddr.AddrPort().Addr(), 40000+i), Over: v})
		a.track.AttachVia(v.client.Queue(), v, relay.AllLayers)
		a.viewers = append(a.viewers, v)
	}
	t.Cleanup(func() {
		a.track.Close()
		_ = a.server.Close()
	})
	return a
}

func (a *audience) push() {
	p := relay.NewPacket()
	p.Seq, p.Arrived, p.Payload = a.next, relay.Now(), p.Buffer()[:80]
	a.pushed.Store(a.next, p.Arrived)
	a.next++
	a.track.Push(p)
}

// play pushes packets for half a second, and returns the first viewer's longest latency and number of write times.
func (a *audience) play(interval time.Duration) (longest time.Duration, writes int) {
	v := a.viewers[0]
	v.longest, v.writes = 0, make(map[int64]bool)
	for range 500 * time.Millisecond / interval {
		a.push()
		time.Sleep(interval)
	}
	synctest.Sleep(time.Duration(tick))
	return v.longest, len(v.writes)
}

func TestLoopTicksOnlyWhileBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAudience(t)
		if longest, _ := a.play(50 * time.Millisecond); longest != 0 {
			t.Errorf("an idle loop held a packet for %v", longest)
		}
		a.play(time.Millisecond)
		if longest, writes := a.play(time.Millisecond); longest > time.Duration(tick) || writes > 130 {
			t.Errorf("a busy loop sent 500 packets in %d turns, and held one for %v", writes, longest)
		}
		a.play(50 * time.Millisecond)
		if longest, _ := a.play(50 * time.Millisecond); longest != 0 {
			t.Errorf("after the load had dropped, a packet was held for %v", longest)
		}
	})
}

// A link that waits for the cadence has no timer of its own.
func TestNoFollowerIsLeftWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, woken := newAudience(t), make(chan struct{}, 1)
		link := &relay.Follower{Wake: func() { woken <- struct{}{} }}
		a.play(time.Millisecond)
		waits := 0
		for start := time.Now(); a.cadence.Await(link); start, waits = time.Now(), waits+1 {
			if <-woken; time.Since(start) > time.Duration(2*tick) {
				t.Fatalf("a link has waited for %v", time.Since(start))
			}
		}
		if waits == 0 {
			t.Error("a busy loop keeps no cadence")
		}
	})
}

func TestTimedJobsDoNotAddTurnsToTheTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAudience(t)
		job := a.viewers[0].client.NewJob(Soon, func(now int64) int64 { return now + 1 })
		job.RunAt(relay.Now())
		defer job.End()
		a.play(time.Millisecond)
		if _, writes := a.play(time.Millisecond); writes > 130 {
			t.Errorf("half a second had %d turns", writes)
		}
	})
}

func TestMovingShardsKeepsPacketsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAudience(t)
		shards := make(map[track.Queue]bool)
		for i := range 2000 {
			if a.push(); i%50 == 0 {
				a.server.balancer.mu.Lock()
				a.server.activate(1 << (i / 50 % 4))
				a.server.balancer.pinned = true
				a.server.balancer.mu.Unlock()
			}
			if i%7 == 0 {
				time.Sleep(time.Millisecond)
			}
		}
		synctest.Sleep(time.Second)
		for _, v := range a.viewers {
			shards[v.client.Queue()] = true
			for i := range a.next {
				if int(i) >= len(v.seqs) || v.seqs[i] != i {
					t.Fatalf("packet %d of %d is missing or out of order", i, len(v.seqs))
				}
			}
		}
		if len(shards) != 8 {
			t.Errorf("40 clients are on %d of 8 shards", len(shards))
		}
	})
}

// A loop that spins until the previous one has finished would stop virtual time.
func TestNewLoopWaitsForARunningShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work = 30 * time.Millisecond
		a := newAudience(t)
		v := a.viewers[slices.IndexFunc(a.viewers, func(v *viewer) bool { return v.client.shard.Load() == a.server.shards[7] })]
		v.client.NewJob(1, func(int64) int64 { time.Sleep(work); return Never }).RunAt(relay.Now())
		synctest.Wait()
		a.server.activate(8)
		var ran atomic.Bool
		v.client.NewJob(1, func(int64) int64 { ran.Store(true); return Never }).RunAt(relay.Now())
		synctest.Sleep(work)
		if !ran.Load() {
			t.Error("the new loop did not take over when the previous one had finished")
		}
	})
}

// A job that sleeps stands for work, because computation takes no virtual time.
func TestSaturatedShardIsReportedAndIsolated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAudience(t)
		job := a.viewers[0].client.NewJob(1, func(now int64) int64 { time.Sleep(9 * time.Millisecond); return now + 10e6 })
		job.RunAt(relay.Now())
		time.Sleep(time.Second)
		if busiest, loops := a.server.Load(); busiest < .85 || loops != 8 {
			t.Errorf("the busiest shard has a load of %.2f, with %d loops", busiest, loops)
		}
		job.End()
		time.Sleep(2 * time.Second)
		if busiest, _ := a.server.Load(); busiest != 0 {
			t.Errorf("an idle server has a load of %.2f", busiest)
		}
	})
}
