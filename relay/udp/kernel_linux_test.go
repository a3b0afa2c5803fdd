package udp

import (
	"fmt"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// BenchmarkKernel measures the kernel's sending cost alone, which is the best performance achievable in the meeting
// scenarios of bench/peer.sh. It only calls sendmmsg with segmentation offload, using the scenarios' packet sizes and
// numbers of receiving sockets. No reader is blocked on those sockets. Each case runs twice: at the scenario's packet
// rate, and without pauses, which keeps the CPU caches warm.
func BenchmarkKernel(b *testing.B) {
	const frame, round = time.Second / 30, 4 * time.Millisecond
	for _, m := range []struct {
		name                         string
		subscribers, size, inMessage int
		interval                     time.Duration
	}{
		{"office", 40, 960, 3, frame / 3},
		{"5:0:20", 20, 1120, 6, frame / 5},
		{"10:0:60", 60, 1120, 6, frame / 10},
		{"0:10:80", 80, 108, 2, round},
	} {
		for _, pause := range []time.Duration{m.interval, 0} {
			b.Run(fmt.Sprintf("%s/paced=%t", m.name, pause > 0), func(b *testing.B) {
				from, buf := open(b, "udp4", "127.0.0.1:0"), make([]byte, m.size)
				fds, messages := make([]int, m.subscribers), make([]Message, m.subscribers)
				for i := range messages {
					messages[i] = Message{B: make([]byte, m.size*m.inMessage), Size: m.size}
					fds[i], messages[i].To = receiver(b)
				}
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				var spent, arrived int64
				for b.Loop() {
					next := time.After(pause)
					spent -= threadTime()
					from.Write(messages)
					spent += threadTime()
					for _, fd := range fds {
						for n, _ := unix.Read(fd, buf); n > 0; n, _ = unix.Read(fd, buf) {
							arrived++
						}
					}
					<-next
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(float64(arrived)/time.Duration(spent).Seconds(), "packets/cpu-second")
			})
		}
	}
}

// receiver opens a socket that is not registered with the Go runtime's poller, like those of the load test's
// participants.
func receiver(b *testing.B) (fd int, at netip.AddrPort) {
	loopback := [4]byte{127, 0, 0, 1}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = unix.Close(fd) })
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: loopback}); err != nil {
		b.Fatal(err)
	}
	name, err := unix.Getsockname(fd)
	if err != nil {
		b.Fatal(err)
	}
	return fd, netip.AddrPortFrom(netip.AddrFrom4(loopback), uint16(name.(*unix.SockaddrInet4).Port))
}

// threadTime returns the CPU time of this thread, in nanoseconds.
func threadTime() int64 {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // supported by every Linux kernel
	return t.Nano()
}
