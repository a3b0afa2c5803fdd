// Package access puts a client behind an emulated access line and firewall. It needs no privileges, and works with any
// client and server of LiveKit's protocol.
//
// The client connects to a Gateway, which proxies its signalling and replaces the server's ICE candidates with local
// UDP ports (gateway.go). Packets cross the line (line.go), and continue to the server on the transport that the
// firewall allows (flow.go, transport.go).
package access

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync"
	"time"

	"maille/bench/load/netpath"
)

// Transport is how media reaches the server.
type Transport string

// The transports. The empty one is UDP.
const (
	UDP Transport = "udp"
	TCP Transport = "tcp" // ICE-TCP
	TLS Transport = "tls" // TURN over TLS
)

// Line describes the connection of a group of participants. Each of them has a line of their own.
type Line struct {
	Name      string    `json:"name" yaml:"name"`
	Percent   float64   `json:"percent" yaml:"percent"` // of all participants
	Transport Transport `json:"transport" yaml:"transport"`
	// A rate of 0 is unlimited.
	DownMbit float64       `json:"down_mbit" yaml:"down_mbit"`
	UpMbit   float64       `json:"up_mbit" yaml:"up_mbit"`
	RTT      time.Duration `json:"rtt" yaml:"rtt"`
	// Each direction loses LossPercent of its packets, in bursts whose mean length is Burst.
	LossPercent float64 `json:"loss_percent" yaml:"loss_percent"`
	Burst       float64 `json:"burst" yaml:"burst"`
}

// Direct is the name of the participants who have no line.
const Direct = "direct"

const (
	maxLines = 16
	maxRTT   = 5 * time.Second
	maxLoss  = 50 // percent
	maxBurst = 1000
	// The range of rates, in Mbit/s.
	minRate, maxRate = .01, 100_000
)

var lineName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{0,30}$`)

// Check returns the first error in the lines of a scenario.
func Check(lines []Line) error {
	if len(lines) > maxLines {
		return fmt.Errorf("%d lines exceed the limit of %d", len(lines), maxLines)
	}
	taken, total := map[string]bool{Direct: true}, 0.0
	for _, l := range lines {
		if !lineName.MatchString(l.Name) || taken[l.Name] {
			return fmt.Errorf("the name %q is invalid or taken; use lower-case letters, digits and hyphens", l.Name)
		}
		if err := l.check(); err != nil {
			return fmt.Errorf("%s: %w", l.Name, err)
		}
		taken[l.Name], total = true, total+l.Percent
	}
	if total > 100.001 {
		return fmt.Errorf("the lines have %g percent of the participants, which is more than all", total)
	}
	return nil
}

func (l Line) check() error {
	within := func(v, low, high float64) bool { return v == 0 || v >= low && v <= high }
	switch {
	case l.Transport != "" && l.Transport != UDP && !l.reliable():
		return fmt.Errorf("unknown transport %q; use udp, tcp or tls", l.Transport)
	case !within(l.Percent, 0, 100):
		return errors.New("percent must be between 0 and 100")
	case !within(l.DownMbit, minRate, maxRate) || !within(l.UpMbit, minRate, maxRate):
		return fmt.Errorf("a rate must be between %g and %d Mbit/s", minRate, maxRate)
	case l.RTT < 0 || l.RTT > maxRTT:
		return fmt.Errorf("rtt must be between 0 and %v", maxRTT)
	case !within(l.LossPercent, 0, maxLoss) || !within(l.Burst, 1, maxBurst):
		return fmt.Errorf("loss_percent must be between 0 and %d, and burst between 1 and %d", maxLoss, maxBurst)
	}
	return nil
}

func (l Line) reliable() bool { return l.Transport == TCP || l.Transport == TLS }

// Impaired reports whether a server is right to send less video on the line.
func (l Line) Impaired() bool { return l.DownMbit > 0 || l.LossPercent > 0 }

// Assign returns the line of a run's nth participant, or one named Direct. Any few consecutive participants have about
// the right shares, because multiples of the golden ratio spread evenly.
func Assign(lines []Line, n int) Line {
	const goldenRatio = 0x9e3779b9 // as a fraction of 2^32
	percent := 100 * float64(uint32(n+1)*goldenRatio) / (1 << 32)
	for _, l := range lines {
		if percent < l.Percent {
			return l
		}
		percent -= l.Percent
	}
	return Line{Name: Direct}
}

const (
	// headerSize is that of IPv4 and UDP, in bytes.
	headerSize = 28
	// flightLimit is the number of packets on their way in one direction: a second at 10 Mbit/s.
	flightLimit = 1024
)

// direction is one half of a line.
type direction struct {
	line   Line
	start  time.Time
	flying chan packet

	mu   sync.Mutex // guards the fields below
	pipe *netpath.Pipe
	flow netpath.Flow
}

type packet struct {
	arrival time.Duration // since start
	data    []byte
	deliver func([]byte)
}

func newDirection(l Line, mbit float64, flow netpath.Flow) *direction {
	path := netpath.Path{
		Delay: l.RTT / 2, Rate: mbit * 1e6, Loss: l.LossPercent / 100, Burst: l.Burst, MTU: maxPacketSize + headerSize,
	}
	return &direction{
		line: l, start: time.Now(), flying: make(chan packet, flightLimit), pipe: netpath.NewPipe(path), flow: flow,
	}
}

// carry passes a packet to deliver when it has crossed the line, or loses it. TCP loses nothing: a retransmission holds
// up all that follows for a round trip, and a full queue blocks the sender. Its congestion window is not emulated.
func (d *direction) carry(ctx context.Context, data []byte, deliver func([]byte)) {
	if d.pipe.Delay == 0 && d.pipe.Rate == 0 && d.pipe.Loss == 0 {
		deliver(data)
		return
	}
	for retransmission := time.Duration(0); ctx.Err() == nil; {
		d.mu.Lock()
		at, fate := d.flow.Carry(d.pipe, int64(time.Since(d.start)), len(data)+headerSize)
		d.mu.Unlock()
		switch {
		case fate == netpath.Arrives:
			select {
			case d.flying <- packet{time.Duration(at) + retransmission, bytes.Clone(data), deliver}:
			case <-ctx.Done():
			}
			return
		case !d.line.reliable():
			return
		case fate == netpath.Lost:
			retransmission = d.line.RTT
		default:
			sleep(ctx, 10*time.Millisecond)
		}
	}
}

// run delivers the packets in order until ctx is done.
func (d *direction) run(ctx context.Context) {
	for {
		select {
		case p := <-d.flying:
			sleep(ctx, p.arrival-time.Since(d.start))
			p.deliver(p.data)
		case <-ctx.Done():
			return
		}
	}
}

func sleep(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
