package quicio

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"maille/bench/sim"
)

// sendNumbered sends 5,000 datagrams per second, while the client's own datagrams get its ACKs acknowledged. It returns
// how many different ones have arrived, and fails the test for a copy.
func (p *pair) sendNumbered(t *testing.T, n int) int {
	for i := range n {
		_ = p.server.QUIC().SendDatagram(binary.BigEndian.AppendUint32(make([]byte, 1000), uint32(i)))
		if i%25 == 0 {
			_ = p.client.QUIC().SendDatagram([]byte{1})
			time.Sleep(5 * ms)
		}
	}
	time.Sleep(time.Second)
	seen := make(map[uint32]bool)
	for len(p.got) > 0 {
		i := binary.BigEndian.Uint32((<-p.got).B[1000:])
		if seen[i] {
			t.Fatalf("datagram %d arrived twice", i)
		}
		seen[i] = true
	}
	return len(seen)
}

var untidy = sim.Path{Delay: 5 * ms, Reorder: .5, ReorderDelay: 100 * ms, Duplicate: .2}

// If this fails after an upgrade of quic-go, adapt internals.go. The gaps exceed quic-go's 64 ranges.
func TestOvertakenPacketsArriveOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.Path("west", "east", untidy)
		if got := p.sendNumbered(t, 5000); got != 5000 || p.client.Duplicates() < 800 {
			t.Errorf("%d of 5000 datagrams and %d copies: %v", got, p.client.Duplicates(), p.client.socket.Err())
		}
	})
}

// quic-go itself must discard them, or they would count as signs of life.
func TestOldPacketsCannotBeReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		server, client := netip.MustParseAddrPort("10.0.0.2:1"), netip.MustParseAddrPort("10.0.0.1:1")
		p.sendNumbered(t, 500) // past the first key update
		var recorded [][]byte
		p.Drop(func(from, _ netip.AddrPort, b []byte) bool {
			if from == server && len(recorded) < 100 {
				recorded = append(recorded, slices.Clone(b))
			}
			return false
		})
		p.Path("west", "east", sim.Path{Delay: 5 * ms, Loss: .1})
		p.sendNumbered(t, 3000)
		p.Drop(nil)
		before := p.client.QUIC().ConnectionStats().PacketsReceived
		for _, b := range recorded {
			p.Inject("server", server, client, b)
		}
		time.Sleep(20 * ms)
		accepted := p.client.QUIC().ConnectionStats().PacketsReceived - before
		if len(p.got) > 0 || accepted > 0 || p.client.Duplicates() < 50 {
			t.Errorf("%d datagrams and %d packets were accepted, %d discarded",
				len(p.got), accepted, p.client.Duplicates())
		}
	})
}

func TestWindowAcceptsEachNumberOnce(t *testing.T) {
	var w replayWindow
	random, seen, highest := rand.New(rand.NewPCG(1, 1)), make(map[int64]bool), int64(0)
	for now := range int64(200_000) {
		number := max(highest+20-random.Int64N([]int64{40, 2 * windowSize}[now%2]), 0)
		if now%50_000 == 0 {
			number = highest + 3*windowSize
		}
		got := w.accept(number, now)
		if want := !seen[number] && number > highest-windowSize; got != want {
			t.Fatalf("number %d below %d: accepted %t", number, highest, got)
		}
		seen[number], highest = true, max(highest, number)
	}
}

func TestAnotherPacketHistoryStillWorks(t *testing.T) {
	var retyped struct {
		receivedPacketHandler struct {
			appDataPackets struct {
				packetHistory struct {
					deletedBelow int64
					ranges       []struct{ End, Start int64 }
				}
			}
		}
	}
	retyped.receivedPacketHandler.appDataPackets.packetHistory.deletedBelow = 1
	retyped.receivedPacketHandler.appDataPackets.packetHistory.ranges = nil
	for want, conn := range map[string]any{"no field receivedPacketHandler": &struct{}{}, "ranges has type": &retyped} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, func(s *Socket) { s.inspect = func(*quic.Conn) any { return conn } })
			p.Path("west", "east", sim.Path{Delay: oneWay, Duplicate: 1})
			_ = p.client.QUIC().SendDatagram([]byte{1})
			time.Sleep(time.Second)
			got, err := must(p.server.Receive(nil)), p.serverSocket.noHistory.err()
			if len(got) != 1 || err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%d datagrams; error %v, want %q", len(got), err, want)
			}
		})
	}
}
