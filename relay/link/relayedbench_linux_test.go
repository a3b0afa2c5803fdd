package link

import (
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

// cpuTime returns the CPU time that this process has used.
func cpuTime(b *testing.B) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
