package rtpio

import (
	"sync/atomic"

	"maille/relay/udp"
)

const (
	// readBatchSize is the maximum number of datagrams per read.
	readBatchSize = 64
	// maxTurnReads limits the reads per turn, to about 2 ms of work, so that a flood of datagrams cannot keep a loop
	// from sending.
	maxTurnReads = 16
)

// loop is a goroutine that reads one socket and runs some of the shards.
type loop struct {
	server *Server
	index  int
	queue  udp.Queue
	asleep atomic.Bool  // the loop is waiting, and only wakes up for new work if it is notified
	busy   atomic.Int64 // total time spent in turns
	pace   pace
}

func (l *loop) run() {
	s, in := l.server, make([]udp.Datagram, readBatchSize)
	for more := false; ; {
		if !more && l.wait() != nil {
			return
		}
		start, packets := s.now(), 0
		for range maxTurnReads {
			n, again, err := l.queue.Poll(in)
			if err != nil {
				return
			}
			for i := range in[:n] {
				s.take(&in[i])
			}
			if packets, more = packets+n, again; !more {
				break
			}
		}
		active := int(s.active.Load())
		for i := l.index; l.index < active && i < len(s.shards); i += active {
			packets += s.shards[i].run(start)
		}
		end := s.now()
		l.busy.Add(end - start)
		l.pace.turn(start, packets, active)
		s.balance(end)
	}
}

// wait waits until the next turn is due.
func (l *loop) wait() error {
	s, until, ticking := l.server, int64(Never), l.pace.ticking
	if ticking {
		until = l.pace.next
	} else {
		l.asleep.Store(true) // before looking for work, so that work added afterwards wakes the loop
		defer l.asleep.Store(false)
	}
	active := int(s.active.Load())
	for i := l.index; l.index < active && i < len(s.shards); i += active {
		if until = min(until, s.shards[i].timers.next.Load()); !ticking && s.shards[i].pending() {
			return nil
		}
	}
	if until <= s.now() {
		return nil
	}
	return l.queue.Wait(until, !ticking)
}

// notify wakes the loop, unless it is running or will run at its next tick anyway.
func (l *loop) notify() {
	if l.asleep.Load() && l.asleep.Swap(false) {
		l.queue.Wake()
	}
}
