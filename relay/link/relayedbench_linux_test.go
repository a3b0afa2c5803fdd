package link

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"maille/relay"
	"maille/relay/track"
)

// BenchmarkRelayed measures the combined CPU time that both nodes spend relaying a packet, from the track on the first
// node to the track on the second.
func BenchmarkRelayed(b *testing.B) {
	na, nb, up := onLoopback(b)
	origin, here := track.New("TR", relay.Video, ""), track.New("TR", relay.Video, "")
	defer origin.Close()
	defer here.Close()
	na.tracks["TR"] = origin
	na.Peer("b", nb.Addr().String())
	sb := <-up
	var arrived atomic.Int64
	here.Attach(sinkFunc(func(*relay.Packet) { arrived.Add(1) }), relay.AllLayers)
	sb.Pull(TrackRef{ID: "TR"}, here)
	tick := time.NewTicker(200 * time.Microsecond)
	defer tick.Stop()
	for origin.Demand() == 0 || !na.Session("b").lanes.primary().conn.WindowOpen() {
		<-tick.C
	}
	const inFlight = 256 // fits into the socket buffer
	sent := arrived.Load()
	before := cpuTime(b)
	b.ReportAllocs()
	for b.Loop() {
		p := relay.NewPacket()
		p.Seq, p.SSRC, p.Arrived = uint16(sent), 1, relay.Now()
		p.Payload = p.Buffer()[:1170]
		origin.Push(p)
		sent++
		for sent%64 == 0 && arrived.Load()+inFlight < sent {
			<-tick.C
		}
	}
	b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N), "cpu-ns/op")
}

// BenchmarkRelayedCalls is like BenchmarkRelayed for many tracks at their real rates, which decide the number of lanes
// and the size of batches. Each participant sends a microphone and a 660 kbit/s camera. An iteration is 40 ms.
func BenchmarkRelayedCalls(b *testing.B) {
	for _, participants := range []int{24, 96, 256} {
		b.Run(fmt.Sprint(participants), func(b *testing.B) { relayCalls(b, participants) })
	}
}

func relayCalls(b *testing.B, participants int) {
	const ticks = 40 // per iteration
	na, nb, up := onLoopback(b)
	var origins []*track.Track // a microphone and a camera of each participant
	for i := range 2 * participants {
		origin := track.New(relay.TrackID(fmt.Sprint("TR_", i)), []relay.Kind{relay.Audio, relay.Video}[i%2], "")
		defer origin.Close()
		na.tracks[origin.ID()], origins = origin, append(origins, origin)
	}
	na.Peer("b", nb.Addr().String())
	sb := <-up
	var arrived atomic.Int64
	for _, origin := range origins {
		here := track.New(origin.ID(), origin.Kind(), "")
		defer here.Close()
		here.Attach(sinkFunc(func(*relay.Packet) { arrived.Add(1) }), relay.AllLayers)
		sb.Pull(TrackRef{Room: string(origin.ID()), ID: origin.ID()}, here)
	}
	seqs := make([]uint16, len(origins))
	push := func(i, size int) {
		p := relay.NewPacket()
		p.Seq, p.SSRC, p.Arrived, p.Payload = seqs[i], 1, relay.Now(), p.Buffer()[:size]
		origins[i].Push(p)
		seqs[i]++
	}
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	play := func() {
		for tick := range ticks {
			<-ticker.C
			for i := tick % (ticks / 2); i < participants; i += ticks / 2 {
				push(2*i, 90)
			}
			for i := tick; i < participants; i += ticks {
				for range 3 {
					push(2*i+1, 1100)
				}
			}
		}
	}
	for range 30 { // the lanes open
		play()
	}
	before, arrivedBefore := cpuTime(b), arrived.Load()
	for b.Loop() {
		play()
	}
	b.ReportMetric(float64(cpuTime(b)-before)/float64(arrived.Load()-arrivedBefore), "cpu-ns/packet")
	b.ReportMetric(float64(na.Session("b").Stats().Lanes), "lanes")
	b.ReportMetric(float64(sb.Stats().Asked), "repair-requests")
}

// cpuTime returns the CPU time that this process has used.
func cpuTime(b *testing.B) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
