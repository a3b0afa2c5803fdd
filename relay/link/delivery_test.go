package link

import (
	"encoding/binary"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/track"
)

// load is the media that an experiment sends over a link.
type load struct {
	videos   int // number of video tracks
	videoPPS int // packets per second per track, sent in 25 bursts like a camera's frames
	size     int // RTP packet size in bytes
	// simulcast gives each video track three encodings, at videoPPS, a third of that rate, and a tenth of it.
	simulcast bool
	audios    int // number of audio tracks, at 50 packets per second each
	warm      time.Duration
	measured  time.Duration
	by        carrier // nil to use the link
}

// meeting is a load of 24 Mbit/s of full-size video packets plus three speakers.
var meeting = load{videos: 20, videoPPS: 125, size: 1198, audios: 3, warm: 3 * time.Second, measured: 8 * time.Second}

// result holds delivery statistics for the packets of one kind that were sent during the measurement period.
type result struct {
	sent  int
	delay []time.Duration // latencies of the packets that arrived, sorted
	// disorder counts packets that arrived after a packet of the same encoding with a higher sequence number.
	disorder int
}

// disordered returns the fraction of packets that arrived out of order.
func (r *result) disordered() float64 { return float64(r.disorder) / float64(max(len(r.delay), 1)) }

// within returns the fraction of packets that arrived within d.
func (r *result) within(d time.Duration) float64 {
	n, _ := slices.BinarySearch(r.delay, d+1)
	return float64(n) / float64(max(r.sent, 1))
}

func (r *result) share() float64 { return float64(len(r.delay)) / float64(max(r.sent, 1)) }

func (r *result) at(q float64) time.Duration {
	if len(r.delay) == 0 {
		return 0
	}
	return r.delay[int(q*float64(len(r.delay)-1))]
}

func (r *result) String() string {
	return fmt.Sprintf("%.3f%% of %d, %.3f%% out of order, p50 %v p95 %v p99 %v max %v", 100*r.share(), r.sent, 100*r.disordered(),
		r.at(.5).Round(100*time.Microsecond), r.at(.95).Round(100*time.Microsecond),
		r.at(.99).Round(100*time.Microsecond), r.at(1).Round(100*time.Microsecond))
}

// meter is a sink that measures latency.
type meter struct {
	mu    *sync.Mutex
	r     *result
	lower *result
	top   uint8
	begin int64
	end   int64
	// newest is the highest sequence number of each encoding.
	newest [relay.MaxSpatial]uint16
}

func (m *meter) Push(p *relay.Packet) {
	at := sentAt(p)
	if at < m.begin || at >= m.end {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.r
	if p.Encoding < m.top {
		r = m.lower
	}
	if newest := &m.newest[p.Encoding]; int16(p.Seq-*newest) > 0 || *newest == 0 {
		*newest = p.Seq
	} else {
		r.disorder++
	}
	r.delay = append(r.delay, time.Duration(relay.Now()-at))
}
func (m *meter) Clock(relay.Clock) {}
func (m *meter) Close()            {}

// stamp writes the send time into the payload; sentAt reads it.
func stamp(p *relay.Packet)        { binary.BigEndian.PutUint64(p.Payload, uint64(relay.Now())) }
func sentAt(p *relay.Packet) int64 { return int64(binary.BigEndian.Uint64(p.Payload)) }

// sinkFunc is a sink that only handles packets.
type sinkFunc func(*relay.Packet)

func (f sinkFunc) Push(p *relay.Packet) { f(p) }
func (sinkFunc) Clock(relay.Clock)      {}
func (sinkFunc) Close()                 {}

// experiment holds the results of sending one load over one path.
type experiment struct {
	video, audio result // video covers only the highest encoding
	lower        result // the two lower encodings, with simulcast
	a, b         Stats
	dropped      int
	pathBytes    int
	seconds      float64
}

// deliver sends a load from a to b. It must be called in a synctest bubble. If during is not nil, it is called every
// 100 ms with the elapsed time.
func deliver(t testing.TB, c conditions, ld load, during func(p *pair, at time.Duration), change ...func(*Config)) *experiment {
	p := newPair(t, c, change...)
	defer p.stop()
	sa, sb := p.sessions(t)
	time.Sleep(time.Second)
	connect := func(origin, here *track.Track) { sb.Pull(TrackRef{Room: "r", ID: origin.ID()}, here) }
	if ld.by != nil {
		other := ld.by(t, p, c)
		defer other.wg.Wait()
		defer other.close()
		connect = other.connect
	}

	x := &experiment{}
	var mu sync.Mutex
	start := relay.Now()
	begin := start + int64(ld.warm)
	end := begin + int64(ld.measured)
	var origins, heres []*track.Track
	top := uint8(0)
	if ld.simulcast {
		top = 2
	}
	add := func(kind relay.Kind, i int, r *result) *track.Track {
		id := relay.TrackID(fmt.Sprintf("TR_%v_%d", kind, i))
		origin, here := p.track(id, kind)
		top := top
		if kind == relay.Audio {
			top = 0
		}
		here.Attach(&meter{mu: &mu, r: r, lower: &x.lower, top: top, begin: begin, end: end}, relay.AllLayers)
		connect(origin, here)
		origins, heres = append(origins, origin), append(heres, here)
		return origin
	}
	var wg sync.WaitGroup
	send := func(tr *track.Track, enc uint8, seq uint16, size int, r *result) {
		pk := relay.NewPacket()
		pk.Encoding, pk.Spatial = enc, enc
		pk.Seq, pk.Timestamp, pk.SSRC = seq, uint32(seq)*900, 7
		pk.Payload = pk.Buffer()[:size]
		now := relay.Now()
		pk.Arrived = now
		stamp(pk)
		if now >= begin && now < end {
			mu.Lock()
			r.sent++
			mu.Unlock()
		}
		tr.Push(pk)
	}
	stop := end + int64(500*time.Millisecond)
	for i := range ld.videos {
		tr := add(relay.Video, i, &x.video)
		wg.Go(func() {
			time.Sleep(time.Duration(i) * 40 * ms / time.Duration(ld.videos))
			seqs := [3]uint16{1, 1, 1}
			for k := 0; relay.Now() < stop; k++ {
				for enc := range top + 1 {
					pps, r := ld.videoPPS, &x.video
					if enc < top {
						pps, r = pps/[]int{10, 3}[enc], &x.lower
					}
					for range pps*(k+1)/25 - pps*k/25 {
						send(tr, enc, seqs[enc], ld.size-28, r)
						seqs[enc]++
					}
				}
				time.Sleep(40 * ms)
			}
		})
	}
	for i := range ld.audios {
		tr := add(relay.Audio, i, &x.audio)
		wg.Go(func() {
			time.Sleep(time.Duration(i) * 7 * ms)
			for seq := uint16(1); relay.Now() < stop; seq++ {
				send(tr, 0, seq, 80, &x.audio)
				time.Sleep(20 * ms)
			}
		})
	}
	_, before := p.counts()
	for relay.Now() < stop {
		at := time.Duration(relay.Now() - start)
		if during != nil {
			during(p, at)
		}
		time.Sleep(100 * ms)
	}
	wg.Wait()
	time.Sleep(2 * time.Second)
	x.a, x.b = sa.Stats(), sb.Stats()
	dropped, bytes := p.counts()
	x.dropped, x.pathBytes, x.seconds = dropped, bytes-before, time.Duration(stop-start).Seconds()
	for i := range origins {
		origins[i].Close()
		heres[i].Close()
	}
	slices.Sort(x.video.delay)
	slices.Sort(x.audio.delay)
	slices.Sort(x.lower.delay)
	return x
}

func (x *experiment) log(t testing.TB) {
	t.Helper()
	lost, repaired, dup := uint64(0), uint64(0), uint64(0)
	for _, s := range x.b.Streams {
		lost, repaired, dup = lost+s.Lost, repaired+s.Repaired, dup+s.Duplicates
	}
	t.Logf("video %v", &x.video)
	t.Logf("audio %v", &x.audio)
	if x.lower.sent > 0 {
		t.Logf("lower %v", &x.lower)
	}
	t.Logf("%.2f Mbit/s on the path, %d datagrams lost; drops %v, asks %d, repaired %d, lost %d, duplicates %d, doubled %d",
		float64(x.pathBytes)*8/x.seconds/1e6, x.a.Lost, x.a.Drops, x.b.Asked, repaired, lost, dup, x.a.Doubled)
}

var allBaselines = flag.Bool("all-baselines", false, "compare every case of TestDeliveryUnderLoss with UDP and QUIC")

// TestDeliveryUnderLoss sends 24 Mbit/s over a lossy path with a 100 ms RTT. `make bench-link` prints its measurements.
func TestDeliveryUnderLoss(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		name           string
		loss           float64
		within         float64 // fraction of packets that must arrive on time; 0 disables the check
		video, audio   float64
		audioP95Within time.Duration
		runs           int // number of runs; loss is random, so the median run is checked
	}{
		{name: "none", within: 1, video: 1, audio: 1, audioP95Within: 55 * ms, runs: 1},
		{name: "1 %", loss: .01, within: .999, video: .9995, audio: .9995, audioP95Within: 80 * ms, runs: 1},
		{name: "5 %", loss: .05, video: .995, audio: .998, audioP95Within: 100 * ms, runs: 1},
		{name: "20 %", loss: .20, audio: .98, audioP95Within: 300 * ms, runs: 3},
	} {
		if raceEnabled && c.loss != .05 {
			continue // each case takes a minute under the race detector, and one covers all races
		}
		var p95 []time.Duration
		var x *experiment
		path := conditions{Delay: 50 * ms, Loss: c.loss}
		run := func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x = deliver(t, path, meeting, nil)
				x.log(t)
				all := float64(x.video.sent)*x.video.within(inTime) + float64(x.audio.sent)*x.audio.within(inTime)
				within := all / float64(x.video.sent+x.audio.sent)
				t.Logf("within %v: %.3f%%", inTime, 100*within)
				if within < c.within {
					t.Errorf("%.3f%% within %v, want %.3f%%", 100*within, inTime, 100*c.within)
				}
				if x.video.share() < c.video || x.audio.share() < c.audio {
					t.Errorf("video %.3f%% audio %.3f%%", 100*x.video.share(), 100*x.audio.share())
				}
				p95 = append(p95, x.audio.at(.95))
			})
		}
		t.Run(c.name, func(t *testing.T) {
			for range c.runs {
				run(t)
			}
			if slices.Sort(p95); len(p95) == c.runs && p95[c.runs/2] > c.audioP95Within {
				t.Errorf("audio p95 %v", p95)
			}
			if !raceEnabled && (c.within == 0 || *allBaselines) { // no baseline exceeds a limit that is set
				x.compare(t, path)
			}
		})
	}
}

// When the bottleneck rate is below the offered rate, audio is still delivered and the bottleneck queue stays short.
func TestDeliveryThroughBottleneck(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		name string
		c    conditions
		// queue is the limit for the p95 queueing delay on the path, measured after the first two seconds.
		queue time.Duration
	}{
		{"queue of 1 s", conditions{Delay: 50 * ms, Rate: 10e6, Queue: 1_250_000}, 150 * ms},
		{"queue of 100 ms", conditions{Delay: 50 * ms, Rate: 10e6, Queue: 125_000}, 150 * ms},
		{"queue of 200 ms and 1 % loss", conditions{Delay: 50 * ms, Rate: 10e6, Queue: 250_000, Loss: .01}, 150 * ms},
	} {
		if raceEnabled && c.c.Loss == 0 {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := meeting
				ld.warm = 2 * time.Second
				var queues []time.Duration
				x := deliver(t, c.c, ld, func(p *pair, at time.Duration) {
					if at >= ld.warm {
						queues = append(queues, p.backlog())
					}
				})
				x.log(t)
				slices.Sort(queues)
				p95 := queues[len(queues)*95/100]
				t.Logf("queue on the path: p50 %v p95 %v max %v", queues[len(queues)/2], p95, queues[len(queues)-1])
				if p95 > c.queue {
					t.Errorf("queue p95 %v", p95)
				}
				if x.audio.share() < .995 {
					t.Errorf("audio %.3f%%", 100*x.audio.share())
				}
				if used := float64(x.pathBytes) * 8 / x.seconds / c.c.Rate; used < .8 {
					t.Errorf("only %.0f%% of the path used", 100*used)
				}
			})
		})
	}
}

// The path has enough bandwidth for the two lower encodings of all cameras and part of the highest one. The two lower
// encodings must arrive intact.
func TestUpperLayersAreShedFirst(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 10, videoPPS: 150, size: 1198, simulcast: true, audios: 3, warm: 3 * time.Second, measured: 10 * time.Second}
		x := deliver(t, conditions{Delay: 50 * ms, Rate: 12e6, Queue: 1_500_000}, ld, nil)
		x.log(t)
		if x.lower.share() < .99 || x.lower.at(.95) > 200*ms {
			t.Errorf("lower encodings %v", &x.lower)
		}
		if x.audio.share() < .995 {
			t.Errorf("audio %v", &x.audio)
		}
		if x.a.Drops["shed"] == 0 {
			t.Error("nothing shed")
		}
		if x.video.share() < .1 {
			t.Errorf("largest encoding %v: the spare bandwidth was not used", &x.video)
		}
	})
}
