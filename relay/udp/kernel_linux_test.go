package udp

import (
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// flow is a number of messages per second, each with some datagrams of one size.
type flow struct{ perSecond, datagrams, size int }

// turnsPerSecond is the rate at which a busy node reads and writes.
const turnsPerSecond = 250

// BenchmarkKernel measures the kernel's floor for the media of a scenario: waking up for each turn, receiving the
// publishers' packets and sending the subscribers', with one message for each frame. There is no encryption, RTCP or
// link, and no reader is blocked on the subscribers' sockets. The flows of office and cameras-150 are those that
// bench/count.sh reports, and the others are the meetings of bench/peer.sh.
func BenchmarkKernel(b *testing.B) {
	for _, m := range []struct {
		name    string
		clients int
		in, out []flow
	}{
		{"office", 40, []flow{{4035, 1, 800}, {540, 1, 120}}, []flow{{2340, 2, 960}, {1260, 3, 960}, {1420, 1, 120}}},
		{"cameras-150", 150, []flow{{2380, 1, 850}, {405, 1, 120}}, []flow{{26260, 1, 850}, {5510, 1, 120}}},
		{"5:0:20", 20, []flow{{900, 1, 1120}}, []flow{{3000, 6, 1120}}},
		{"10:0:60", 60, []flow{{1800, 1, 1120}}, []flow{{18000, 6, 1120}}},
		{"0:10:80", 80, []flow{{500, 1, 108}}, []flow{{20000, 2, 108}}},
	} {
		b.Run(m.name, func(b *testing.B) {
			publishers, buf := open(b, "udp4", "127.0.0.1:0"), make([]byte, MaxTrain)
			conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
			if err != nil {
				b.Fatal(err)
			}
			port := NewPort(conn, 1, func() int64 { return time.Now().UnixNano() })
			defer func() { _ = port.Close() }()
			node, in := []netip.AddrPort{port.LocalAddr().(*net.UDPAddr).AddrPort()}, make([]Datagram, 64)
			fds, clients := make([]int, m.clients), make([]netip.AddrPort, m.clients)
			for i := range clients {
				fds[i], clients[i] = receiver(b)
			}
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			var spent, arrived int64
			for turn := 0; b.Loop(); turn++ {
				publishers.Write(messagesOfTurn(m.in, turn, node, buf))
				out, pause := messagesOfTurn(m.out, turn, clients, buf), unix.NsecToTimespec(1e9/turnsPerSecond)
				spent -= threadTime()
				_ = unix.Nanosleep(&pause, nil) // a signal only shortens the pause
				for more := true; more; {
					_, more, _ = port.Queues[0].Poll(in)
				}
				port.Queues[0].Write(out)
				spent += threadTime()
				for _, fd := range fds {
					for n, _ := unix.Read(fd, buf); n > 0; n, _ = unix.Read(fd, buf) {
						arrived++
					}
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(spent)/1e9*turnsPerSecond/float64(b.N), "cores")
			b.ReportMetric(float64(arrived)/time.Duration(spent).Seconds(), "packets/cpu-second")
		})
	}
}

// messagesOfTurn returns one turn's share of the flows, addressed to each destination in rotation.
func messagesOfTurn(flows []flow, turn int, to []netip.AddrPort, buf []byte) (ms []Message) {
	for _, f := range flows {
		for i := f.perSecond * turn / turnsPerSecond; i < f.perSecond*(turn+1)/turnsPerSecond; i++ {
			ms = append(ms, Message{B: buf[:f.datagrams*f.size], Size: f.size, To: to[i%len(to)]})
		}
	}
	return ms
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
