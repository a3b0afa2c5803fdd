package udp

import (
	"net"
	"testing"
	"time"

	"maille/relay"
)

// All datagrams from one sender arrive at the same socket, in order. Binding the port again still fails.
func TestShare(t *testing.T) {
	for _, network := range []string{"udp4", "udp", "udp6"} {
		t.Run(network, func(t *testing.T) {
			at := map[string]string{"udp4": "127.0.0.1:0", "udp": ":0", "udp6": "[::1]:0"}[network]
			first, err := net.ListenPacket(network, at)
			if err != nil {
				t.Skip(err) // IPv6 is not available
			}
			all := Share(first.(*net.UDPConn), 3)
			if len(all) != 3 {
				t.Fatalf("%d sockets", len(all))
			}
			type arrival struct {
				socket int
				from   string
				n      byte
			}
			const senders, each = 32, 8
			seen := make(chan arrival, senders*each)
			for i, c := range all {
				s := New(c, relay.Now)
				defer s.Close()
				go func() {
					in := make([]Datagram, 16)
					for {
						n, err := s.Read(in)
						if err != nil {
							return
						}
						for _, d := range in[:n] {
							seen <- arrival{i, d.From.String(), d.B[0]}
						}
					}
				}()
			}
			port := first.LocalAddr().(*net.UDPAddr).Port
			if c, err := net.ListenUDP(network, first.LocalAddr().(*net.UDPAddr)); err == nil {
				c.Close()
				t.Error("the port could be bound again")
			}
			to := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}
			if network == "udp6" {
				to.IP = net.IPv6loopback
			}
			for range senders {
				c, err := net.DialUDP("udp", nil, to)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				for n := range byte(each) {
					if _, err := c.Write([]byte{n}); err != nil {
						t.Fatal(err)
					}
				}
			}
			next, socket, used := map[string]byte{}, map[string]int{}, map[int]bool{}
			for range senders * each {
				select {
				case c := <-seen:
					if at, ok := socket[c.from]; ok && at != c.socket {
						t.Fatalf("datagrams of %s came to two sockets", c.from)
					}
					if c.n != next[c.from] {
						t.Fatalf("number %d came, not %d", c.n, next[c.from])
					}
					next[c.from]++
					socket[c.from], used[c.socket] = c.socket, true
				case <-time.After(time.Minute):
					t.Fatal("datagrams are missing")
				}
			}
			if len(used) < 2 {
				t.Error("one socket got everything")
			}
		})
	}
}
