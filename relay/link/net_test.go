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
	"maille/relay/wire"
)

// conditions describe one direction of a path.
type conditions = sim.Path

// cut is a path that carries nothing.
var cut = conditions{Loss: 1}

// network has hosts with one socket each.
type network struct {
	*sim.Network
	t testing.TB
}

func newNetwork(t testing.TB, seed uint64) *network { return &network{sim.New(seed), t} }

// host is in the west if its address ends in an odd digit, else in the east.
func (n *network) host(ip string) *host {
	region := "east"
	if strings.Contains("13579", ip[len(ip)-1:]) {
		region = "west"
	}
	conn, err := n.Host(ip, region, ip).ListenPacket("udp", ip+":7883")
	if err != nil {
		n.t.Fatal(err)
	}
	return &host{timedConn: conn.(timedConn), ip: ip}
}

func (n *network) set(from, to *host, c conditions) { n.OneWay(from.ip, to.ip, c) }
func (n *network) both(a, b *host, c conditions)    { n.Path(a.ip, b.ip, c) }

// host is a socket whose process may get no processor for a while. Its reads and writes then wait.
type host struct {
	timedConn
	ip string

	mu           sync.Mutex // guards the fields below
	rng          *rand.Rand // nil for a process that always runs
	least, most  time.Duration
	runs         time.Duration // between two pauses
	began, until int64
}

type timedConn interface {
	net.PacketConn
	Arrived() time.Time
	SetReadBuffer(bytes int) error
	SetWriteBuffer(bytes int) error
}

// pause pauses the process for a random time from least to most after each time of runs.
func (h *host) pause(seed uint64, least, most, runs time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rng, h.least, h.most, h.runs = rand.New(rand.NewPCG(seed, seed)), least, most, runs
	h.began = relay.Now()
	h.until = h.began
}

func (h *host) waitForProcessor() {
	h.mu.Lock()
	now := relay.Now()
	for h.rng != nil && now >= h.until+int64(h.runs) {
		h.began = h.until + int64(h.runs)
		h.until = h.began + int64(h.least) + h.rng.Int64N(int64(h.most-h.least)+1)
	}
	wait := time.Duration(h.until - now)
	h.mu.Unlock()
	if wait > 0 {
		time.Sleep(wait)
	}
}

func (h *host) WriteTo(b []byte, to net.Addr) (int, error) {
	if len(b) != directOverhead+wire.TimeSize { // it is stamped when the process runs, and so leaves at once
		h.waitForProcessor()
	}
	return h.timedConn.WriteTo(b, to)
}

func (h *host) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := h.timedConn.ReadFrom(b)
	if err == nil {
		h.waitForProcessor()
	}
	return n, from, err
}
