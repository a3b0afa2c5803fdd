package udp

import (
	"net"
	"testing"
	"time"

	"maille/relay"
)

// opaque hides that a conn is a kernel socket.
type opaque struct{ net.PacketConn }

// eachPort runs f with a port of each kind on each address family, and with the address at which to reach it.
func eachPort(t *testing.T, queues int, f func(t *testing.T, p *Port, to *net.UDPAddr)) {
	for _, kind := range []string{"kernel", "pumped"} {
		for network, at := range map[string]string{"udp4": "127.0.0.1:0", "udp": ":0", "udp6": "[::1]:0"} {
			t.Run(kind+" "+network, func(t *testing.T) {
				c, err := net.ListenPacket(network, at)
				if err != nil {
					t.Skip(err) // IPv6 is not available
				}
				if kind == "pumped" {
					c = opaque{c}
				}
				p := NewPort(c, queues, relay.Now)
				defer p.Close()
				bound := p.LocalAddr().(*net.UDPAddr)
				if c, err := net.ListenUDP(network, bound); err == nil {
					c.Close()
					t.Error("the port could be bound again")
				}
				to := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: bound.Port}
				if network == "udp6" {
					to.IP = net.IPv6loopback
				}
				f(t, p, to)
			})
		}
	}
}

func dial(t *testing.T, to *net.UDPAddr) *net.UDPConn {
	c, err := net.DialUDP("udp", nil, to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestDatagramsArriveAtTheirSlot(t *testing.T) {
	const queues, each = 6, 40 // more datagrams than one system call reads
	eachPort(t, queues, func(t *testing.T, p *Port, to *net.UDPAddr) {
		in := make([]Datagram, 64)
		for _, active := range []int{1, 3, 6, 2} {
			if active > 1 {
				p.Steer(active)
			}
			for range 12 {
				c := dial(t, to)
				for n := range byte(each) {
					if _, err := c.Write([]byte{n}); err != nil {
						t.Fatal(err)
					}
				}
				from := addrPort(c.LocalAddr())
				q, deadline := p.Queues[Slot(from, queues)%active], relay.Now()+int64(time.Minute)
				for next, more := byte(0), false; next < each; {
					if !more && (q.Wait(deadline, true) != nil || relay.Now() >= deadline) {
						t.Fatalf("with %d active queues, datagram %d from %v did not arrive at its slot", active, next, from)
					}
					var n int
					n, more, _ = q.Poll(in)
					for _, d := range in[:n] {
						if d.From != from || d.B[0] != next {
							t.Fatalf("got datagram %d from %v, want %d from %v", d.B[0], d.From, next, from)
						}
						next++
					}
				}
				q.Write([]Message{{B: []byte("reply"), To: from}})
				if n, err := c.Read(make([]byte, 9)); n != 5 {
					t.Fatalf("reply of %d bytes, %v", n, err)
				}
			}
		}
	})
}

func TestWhatEndsAWait(t *testing.T) {
	eachPort(t, 1, func(t *testing.T, p *Port, to *net.UDPAddr) {
		q := p.Queues[0]
		q.Wake()
		if err := q.Wait(Forever, true); err != nil {
			t.Fatal("after Wake:", err)
		}
		if _, err := dial(t, to).Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		waits := 0
		for until := relay.Now() + int64(2*time.Millisecond); relay.Now() < until; waits++ {
			if err := q.Wait(until, false); err != nil {
				t.Fatal(err)
			}
		}
		if waits > 3 {
			t.Errorf("a waiting datagram ended %d waits that did not ask for arrivals", waits)
		}
		if err := q.Wait(Forever, true); err != nil { // the datagram arrived before this wait
			t.Fatal(err)
		}
		ended := make(chan struct{})
		go func() {
			for q.Wait(Forever, false) == nil {
			}
			close(ended)
		}()
		p.Close()
		<-ended
	})
}

func TestPortCountsUnsent(t *testing.T) {
	eachPort(t, 2, func(t *testing.T, p *Port, to *net.UDPAddr) {
		for _, q := range p.Queues {
			q.Write([]Message{{B: make([]byte, maxDatagram), To: unmap(to.AddrPort())}})
		}
		if got := p.Unsent(); len(got) != 1 || got["too_large"] != 2 {
			t.Errorf("unsent %v", got)
		}
	})
}
