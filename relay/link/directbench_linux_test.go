package link

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"maille/relay"
	"maille/relay/wire"
)

// BenchmarkDirect measures direct datagrams in isolation: full-size datagrams are encrypted, sent through one loopback
// socket, received on another and decrypted.
func BenchmarkDirect(b *testing.B) {
	na, nb, up := onLoopback(b)
	na.Peer("b", nb.Addr().String())
	sb := <-up
	for na.Session("b") == nil || !na.Session("b").isDirect() {
		time.Sleep(10 * time.Millisecond)
	}
	d := na.Session("b").direct
	out := d.sealer(d.feedback.keys.tls, directBatch)
	// The receiver only counts frames for unknown streams, without processing them.
	datagram := wire.NewBundle(make([]byte, 0, wire.MaxDatagram), wire.TypeMedia, wire.MaxDatagram)
	datagram.Add(&wire.Frame{Payload: make([]byte, 1170)})
	full := datagram.Seal(0)
	received := sb.counters.received.datagrams.Load
	b.SetBytes(int64(len(full)))
	b.ReportAllocs()
	const ahead = 16 * directBatch // fits the socket's buffer
	tick := time.NewTicker(200 * time.Microsecond)
	defer tick.Stop()
	sent, before := received(), cpuTime(b)
	for b.Loop() {
		out.add(full)
		if sent++; sent%directBatch == 0 {
			out.flush()
			for start := relay.Now(); received()+ahead < sent && relay.Now()-start < int64(100*ms); {
				<-tick.C
			}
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
