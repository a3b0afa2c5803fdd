package wan

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"maille/bench/load/netpath"
)

const (
	// probes is how many packets Calibrate sends over each path, one every probeInterval.
	probes        = 500
	probeInterval = 2 * time.Millisecond
	// With more than fullRatePaths paths, which six regions have, the interval grows so that the total rate stays the same.
	fullRatePaths = 30
	// probeGrace is how long Calibrate waits for the last probes, in addition to the longest path delay.
	probeGrace = 100 * time.Millisecond
	// probePort is a UDP port that no node uses.
	probePort = 9
	// delayTolerance is how far a measured delay may differ from the expected one.
	delayTolerance = time.Millisecond
)

// Measured is the measured delay and loss of an idle path.
type Measured struct {
	From, To string
	Path     netpath.Path
	Delay    time.Duration // median
	Loss     float64       // fraction
	// Expected is the median delay that the path model alone gives for the same probes.
	Expected time.Duration
}

func (m Measured) String() string {
	return fmt.Sprintf("%s > %s %.1f ms, %.1f%% loss", m.From, m.To, float64(m.Delay)/1e6, 100*m.Loss)
}

// Wrong describes how the measurement differs from the configured path. It returns "" if the difference is within
// random variation.
func (m Measured) Wrong() string {
	// With so few probes, jitter shifts the median.
	if off := m.Delay - m.Expected; off.Abs() > delayTolerance+m.Path.Jitter/4 {
		return fmt.Sprintf("%s > %s has a latency of %.1f ms instead of %.1f ms", m.From, m.To, float64(m.Delay)/1e6, float64(m.Expected)/1e6)
	}
	// Burst loss has a larger standard deviation than independent loss, by the square root of twice the burst length.
	sigma := math.Sqrt(m.Path.Loss * (1 - m.Path.Loss) * 2 * max(m.Path.Burst, 1) / probes)
	if math.Abs(m.Loss-m.Path.Loss) > 4*sigma+1.0/probes {
		return fmt.Sprintf("%s > %s has %.1f%% loss instead of %.1f%%", m.From, m.To, 100*m.Loss, 100*m.Path.Loss)
	}
	return ""
}

// expectedDelay returns the median delay that the path model gives for the probes.
func expectedDelay(p netpath.Path) time.Duration {
	pipe, flow := netpath.NewPipe(p), netpath.NewFlow(1, 1)
	var delays []time.Duration
	for i := range probes {
		now := int64(i) * int64(probeInterval)
		if at, fate := flow.Carry(pipe, now, 28+probeSize); fate == netpath.Arrives {
			delays = append(delays, time.Duration(at-now))
		}
	}
	return median(delays)
}

func median(d []time.Duration) time.Duration {
	if len(d) == 0 {
		return 0
	}
	slices.Sort(d)
	return d[len(d)/2]
}

// A probe contains the index of the sender's region and the time since the start, in nanoseconds.
const probeSize = 1 + 8

// Calibrate measures every path for about a second, or for 10 s with 18 regions. Nothing else should run in the regions.
func (n *Network) Calibrate(ctx context.Context) ([]Measured, error) {
	conns := make([]net.PacketConn, len(n.regions))
	defer func() {
		for _, c := range conns {
			if c != nil {
				_ = c.Close()
			}
		}
	}()
	for i, r := range n.regions {
		if err := r.Do(func() (err error) {
			conns[i], err = net.ListenPacket("udp4", fmt.Sprintf("%s:%d", r.ClientIP(), probePort))
			return err
		}); err != nil {
			return nil, fmt.Errorf("measuring the network: %w", err)
		}
	}
	start := time.Now()
	delays := make([][][]time.Duration, len(n.regions)) // indexed by receiver, then sender
	var wg sync.WaitGroup
	for to := range n.regions {
		delays[to] = make([][]time.Duration, len(n.regions))
		wg.Go(func() { receiveProbes(conns[to], start, delays[to]) })
	}
	err := n.sendProbes(ctx, conns, start)
	if err != nil {
		for _, c := range conns {
			_ = c.SetReadDeadline(time.Now())
		}
	}
	wg.Wait()
	if err != nil {
		return nil, err
	}
	var out []Measured
	for from, a := range n.regions {
		for to, b := range n.regions {
			if from == to {
				continue
			}
			m := Measured{From: a.name, To: b.name}
			m.Path, _, _ = n.Path(a.name, b.name)
			m.Expected = expectedDelay(m.Path)
			m.Delay, m.Loss = median(delays[to][from]), 1-float64(len(delays[to][from]))/probes
			out = append(out, m)
		}
	}
	return out, nil
}

// sendProbes sends probes between all pairs of regions, then sets read deadlines that give the last probes time to
// arrive.
func (n *Network) sendProbes(ctx context.Context, conns []net.PacketConn, start time.Time) error {
	tick := time.NewTicker(probeInterval * time.Duration(max(len(conns)*(len(conns)-1), fullRatePaths)) / fullRatePaths)
	defer tick.Stop()
	b := make([]byte, probeSize)
	for range probes {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		for from, c := range conns {
			for to, r := range n.regions {
				if from == to {
					continue
				}
				b[0] = byte(from)
				binary.BigEndian.PutUint64(b[1:], uint64(time.Since(start)))
				if _, err := c.WriteTo(b, &net.UDPAddr{IP: net.ParseIP(r.ClientIP()), Port: probePort}); err != nil {
					return fmt.Errorf("measuring the network: %w", err)
				}
			}
		}
	}
	longest := time.Duration(0)
	for i := range n.regions {
		for j := range n.regions {
			p := n.router.path(i, j)
			longest = max(longest, p.Delay+p.Jitter)
		}
	}
	for _, c := range conns {
		_ = c.SetReadDeadline(time.Now().Add(longest + probeGrace))
	}
	return nil
}

// receiveProbes reads probes until the socket's deadline, and appends each delay to the sender's entry in delays.
func receiveProbes(c net.PacketConn, start time.Time, delays [][]time.Duration) {
	b := make([]byte, 64)
	for {
		size, _, err := c.ReadFrom(b)
		if err != nil {
			return
		}
		if size == probeSize && int(b[0]) < len(delays) {
			delays[b[0]] = append(delays[b[0]], time.Since(start)-time.Duration(binary.BigEndian.Uint64(b[1:])))
		}
	}
}
