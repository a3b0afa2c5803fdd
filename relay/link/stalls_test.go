package link

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/track"
)

const (
	stallGap      = 200 * ms
	frameInterval = 50 * ms
	meanFrameSize = 5000 // bytes; 800 kbit/s is livekit-client's bitrate for 540p
	fullPayload   = 1170
)

// viewing is one camera and a viewer without a jitter buffer. Each frame depends on the previous one.
type viewing struct {
	mu         sync.Mutex // guards the fields below
	missing    []int      // packets, by frame
	completeAt []time.Time
	payloads   map[uint16][]byte
	corrupt    int
}

func (v *viewing) publish(origin *track.Track, rng *rand.Rand, frames int, frameSize float64) {
	noise := make([]byte, 16*fullPayload)
	for i := range noise {
		noise[i] = byte(rng.Uint32())
	}
	time.Sleep(rng.N(frameInterval))
	seq := uint16(1<<16 - 100)
	for frame := range frames {
		size := int(frameSize * (.6 + .8*rng.Float64()))
		count := (size + fullPayload - 1) / fullPayload
		locked(&v.mu, func() { v.missing, v.completeAt = append(v.missing, count), append(v.completeAt, time.Time{}) })
		for i := range count {
			seq++
			payload := noise[rng.IntN(len(noise)-fullPayload):][:size/count]
			locked(&v.mu, func() { v.payloads[seq] = payload })
			p := fill(seq, 0)
			p.Timestamp, p.Payload = uint32(frame), append(p.Payload, payload...)
			p.Marker = i == count-1
			origin.Push(p)
		}
		time.Sleep(frameInterval)
	}
}

func (v *viewing) receive(p *relay.Packet) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !bytes.Equal(p.Payload, v.payloads[p.Seq]) {
		v.corrupt++
	} else if v.missing[p.Timestamp]--; v.missing[p.Timestamp] == 0 {
		v.completeAt[p.Timestamp] = time.Now()
	}
}

// stalls counts the gaps of more than stallGap between decodable frames, and the frames that were never completed.
func (v *viewing) stalls(from, to int) (n int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	var decoded time.Time
	for frame, at := range v.completeAt[:to] {
		if frame >= from && (at.IsZero() || at.Sub(decoded) > stallGap) {
			n++
		}
		if at.After(decoded) {
			decoded = at
		}
	}
	return n
}

// call is some cameras and one microphone that cross a link.
type call struct {
	path     conditions
	cameras  int
	seconds  int
	noParity bool
}

type callResult struct {
	stalls   float64 // per camera and minute
	overhead float64 // parity and all other redundancy, as a fraction of the other bytes
	a, b     Stats
}

func (c call) run(t *testing.T) (r callResult) {
	const perSecond = int(time.Second / frameInterval)
	first, last := 2*perSecond, (2+c.seconds)*perSecond
	frames, frameSize := last+perSecond/2, float64(meanFrameSize)
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: c.path.Delay})
		defer p.stop()
		if c.noParity {
			locked(&p.a.mu, func() { p.a.onUp = func(s *Session) { s.parity.disabled = true } })
		}
		a, b := p.sessions(t)
		var wg sync.WaitGroup
		start := func(id string, kind relay.Kind, receive sinkFunc, publish func(*track.Track)) {
			origin, here := p.track(relay.TrackID(id), kind)
			t.Cleanup(func() { origin.Close(); here.Close() })
			here.Attach(receive, relay.AllLayers)
			b.Pull(TrackRef{Room: "r", ID: origin.ID()}, here)
			wg.Go(func() { time.Sleep(time.Second); publish(origin) })
		}
		viewings := make([]viewing, c.cameras)
		for i := range viewings {
			v := &viewings[i]
			v.payloads = make(map[uint16][]byte)
			start("TR_v"+strconv.Itoa(i), relay.Video, v.receive, func(origin *track.Track) {
				v.publish(origin, rand.New(rand.NewPCG(1, uint64(i))), frames, frameSize)
			})
		}
		start("TR_a", relay.Audio, func(*relay.Packet) {}, func(origin *track.Track) {
			for seq := range uint16(frames * 50 / perSecond) {
				origin.Push(fill(seq, 80))
				time.Sleep(20 * ms)
			}
		})
		settle(time.Second)
		p.both(p.a.host, p.b.host, c.path)
		wg.Wait()
		r.a, r.b = a.Stats(), b.Stats()
		redundant := r.a.ParityBytes + a.counters.resentBytes.Load()
		r.overhead = float64(redundant) / float64(r.a.Sent.Bytes-redundant)
		settle(time.Second)
		for i := range viewings {
			r.stalls += float64(60*viewings[i].stalls(first, last)) / float64(c.cameras*c.seconds)
			if n := viewings[i].corrupt; n > 0 || r.b.Drops["malformed"] > 0 {
				t.Errorf("%d corrupt packets, drops %v", n, r.b.Drops)
			}
		}
	})
	t.Logf("%.1f stalls per camera and minute, %.1f%% overhead, %d of %d lost datagrams recovered, final ratio %.2f",
		r.stalls, 100*r.overhead, r.b.Recovered, r.a.Lost, r.a.ParityRatio)
	return r
}

// Paths with 180 ms RTT, on which every retransmission is a stall.
var (
	overseas       = conditions{Delay: 90 * ms}
	overseasLossy  = conditions{Delay: 90 * ms, Loss: .01}
	overseasBursty = conditions{Delay: 90 * ms, Loss: .05, Burst: 2}
)

// Without parity, a camera stalls about 45 times per minute at 1% loss and 100 times at 5%. Which datagrams are lost
// depends on goroutine scheduling, so the limits are well above the means that TestStallTable prints.
func TestParityPreventsStalls(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for name, c := range map[string]struct {
		call
		stalls, overhead float64
	}{
		"thin, 1%": {call{path: overseasLossy, cameras: 1, seconds: 30}, 8, .3},
		"thin, 5%": {call{path: overseasBursty, cameras: 1, seconds: 60}, 60, .3},
		"busy, 1%": {call{path: overseasLossy, cameras: 20, seconds: 3}, 4, .2},
		"busy, 5%": {call{path: overseasBursty, cameras: 20, seconds: 3}, 10, .3},
	} {
		t.Run(name, func(t *testing.T) {
			if r := c.run(t); r.stalls > c.stalls || r.overhead > c.overhead {
				t.Errorf("want at most %v stalls and %v%% overhead", c.stalls, 100*c.overhead)
			}
		})
	}
}

func TestParityIsSentOnlyWhereItHelps(t *testing.T) {
	for name, c := range map[string]struct {
		call
		want bool
	}{
		"long lossy path": {call{path: overseasBursty}, true},
		"clean path":      {call{path: overseas}, false},
		"short path":      {call{path: conditions{Delay: 5 * ms, Loss: .05}}, false},
		"without parity":  {call{path: overseasBursty, noParity: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c.cameras, c.seconds = 2, 1
			if r := c.run(t); r.a.ParityBytes > 0 != c.want || r.b.Recovered > 0 != c.want {
				t.Errorf("%d bytes of parity", r.a.ParityBytes)
			}
		})
	}
}

var stallMinutes = flag.Int("stall-minutes", 0, "camera-minutes that TestStallTable simulates for each cell")

// TestStallTable prints how often cameras stall on a lossy link, for make bench-link.
func TestStallTable(t *testing.T) {
	if *stallMinutes == 0 {
		t.Skip("run by make bench-link")
	}
	for _, path := range []conditions{overseasLossy, overseasBursty} {
		for _, cameras := range []int{1, 4, 20} {
			for _, parity := range []bool{false, true} {
				t.Run(fmt.Sprintf("loss=%v,cameras=%d,parity=%t", path.Loss, cameras, parity), func(t *testing.T) {
					call{path: path, cameras: cameras, seconds: 60 * *stallMinutes / cameras, noParity: !parity}.run(t)
				})
			}
		}
	}
}
