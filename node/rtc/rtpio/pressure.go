package rtpio

import (
	"sync/atomic"
	"time"
)

// Pressure describes the work of the loops between two calls of Server.Pressure.
type Pressure struct {
	// Wait is how far the slowest loop was behind its packets at its best moment. It is close to 0 if every loop has
	// caught up at least once.
	Wait time.Duration
	// Busy is how long the busiest loop was running or waiting for the CPU.
	Busy time.Duration
	// Packets and Bytes count the RTP and RTCP sent to clients, without UDP and IP headers.
	Packets, Bytes uint64
}

// Pressure must have only one caller. It returns false, and continues the measurement, if a loop has spent all the time
// since the previous result in a single turn: a paused thread cannot be told from a slow one yet.
func (s *Server) Pressure() (p Pressure, ok bool) {
	for _, l := range s.loops {
		if l.lag.stuck() {
			return p, false
		}
	}
	for _, l := range s.loops {
		p.Wait = max(p.Wait, time.Duration(l.lag.minWait.Swap(0)-1))
		p.Busy = max(p.Busy, time.Duration(l.lag.busy.Swap(0)))
	}
	for _, shard := range s.shards {
		p.Packets += shard.sender.packets.Swap(0)
		p.Bytes += shard.sender.bytes.Swap(0)
	}
	return p, true
}

// lagMeter measures one loop for Server.Pressure.
type lagMeter struct {
	working atomic.Bool  // the loop is not waiting
	minWait atomic.Int64 // plus 1; 0 if no turn has ended
	busy    atomic.Int64
	lastEnd int64 // used only by the loop
}

func (m *lagMeter) stuck() bool { return m.working.Load() && m.minWait.Load() == 0 }

// turn records a turn that should have started at due, and whose packets waited for the given time.
func (m *lagMeter) turn(due, end, wait int64) {
	m.busy.Add(end - max(due, m.lastEnd))
	m.lastEnd = end
	if least := m.minWait.Load(); least == 0 || wait < least {
		m.minWait.Store(wait + 1)
	}
}

// intake summarises the datagrams that a turn has read.
type intake struct {
	count       int
	first, last int64 // arrival times
	more        bool  // the socket is not empty

	// The sender of most datagrams, by the Boyer-Moore majority vote. nil stands for all that is not authentic media.
	leader *Client
	lead   int
}

func (in *intake) add(from *Client, at int64) {
	if in.count++; in.count == 1 {
		in.first = at
	}
	in.last = at
	if in.lead == 0 || in.leader == from {
		in.leader, in.lead = from, in.lead+1
	} else {
		in.lead--
	}
}

// flooded reports whether the socket is backed up because of one client or of strangers. Giving up the video of all
// meetings would only read the flood faster.
func (in *intake) flooded() bool { return in.more && in.lead > in.count/2 }

// wait returns how far the loop is behind at the end of the turn. oldest is the arrival time of the first video packet
// that still waits, or Never.
func (in *intake) wait(oldest, end int64) int64 {
	if in.flooded() {
		end = in.last // do not count the time in the socket
	}
	return max(end-min(in.last, oldest, end), 0)
}
