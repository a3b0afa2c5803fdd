package link

import (
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"maille/bench/sim"
	"maille/relay"
)

// conditions describe one direction of a path.
type conditions = sim.Path

// cut is a path that drops every packet.
var cut = conditions{Loss: 1}

// network is a simulated network whose hosts each have one socket.
type network struct {
	*sim.Network
	t testing.TB
}

func newNetwork(t testing.TB, seed uint64) *network { return &network{sim.New(seed), t} }

// host adds a host, in region "west" if its address ends in an odd digit and in "east" otherwise.
func (n *network) host(ip string) *host {
	region := "east"
	if strings.Contains("13579", ip[len(ip)-1:]) {
		region = "west"
	}
	machine := n.Host(ip, region, ip)
	conn, err := machine.ListenPacket("udp", ip+":7883")
	if err != nil {
		n.t.Fatal(err)
	}
	return &host{timedConn: conn.(timedConn), ip: ip, machine: machine}
}

func (h *host) listenAnyPort() (net.PacketConn, error) {
	return h.machine.ListenPacket("udp", h.ip+":0")
}

func (n *network) set(from, to *host, c conditions) { n.OneWay(from.ip, to.ip, c) }
func (n *network) both(a, b *host, c conditions)    { n.Path(a.ip, b.ip, c) }

// host is a socket whose process can be paused to simulate CPU starvation. Reads and writes block during a pause.
type host struct {
	timedConn
	ip      string
	machine *sim.Host

	mu                 sync.Mutex // guards the fields below
	rng                *rand.Rand // nil if the process is never paused
	minPause, maxPause time.Duration
	runTime            time.Duration // time between pauses
	pausedAt, until    int64
}

type timedConn interface {
	net.PacketConn
	Arrived() time.Time
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
}

// pause makes the process alternate between running for runTime and pausing for a random time between minPause and
// maxPause.
func (h *host) pause(seed uint64, minPause, maxPause, runTime time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rng, h.minPause, h.maxPause, h.runTime = rand.New(rand.NewPCG(seed, seed)), minPause, maxPause, runTime
	h.pausedAt = relay.Now()
	h.until = h.pausedAt
}

func (h *host) waitForCPU() {
	h.mu.Lock()
	now := relay.Now()
	for h.rng != nil && now >= h.until+int64(h.runTime) {
		h.pausedAt = h.until + int64(h.runTime)
		h.until = h.pausedAt + int64(h.minPause) + h.rng.Int64N(int64(h.maxPause-h.minPause)+1)
	}
	wait := time.Duration(h.until - now)
	h.mu.Unlock()
	if wait > 0 {
		time.Sleep(wait)
	}
}

func (h *host) WriteTo(b []byte, to net.Addr) (int, error) {
	h.waitForCPU()
	return h.timedConn.WriteTo(b, to)
}

func (h *host) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := h.timedConn.ReadFrom(b)
	if err == nil {
		h.waitForCPU()
	}
	return n, from, err
}
