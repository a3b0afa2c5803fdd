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
	lag    lagMeter
}

func (l *loop) run() {
	s, buffer := l.server, make([]udp.Datagram, readBatchSize)
	if l.index == 0 {
		defer s.cadence.Beat(false)
	}
	for behind := false; ; {
		if !behind && l.wait() != nil {
			return
		}
		l.lag.working.Store(true)
		start := s.now()
		in, err := l.read(buffer, start)
		if err != nil {
			return
		}
		if l.index == 0 && l.pace.isBeat(start) { // before the forwarding, so that another core can serve the links meanwhile
			s.cadence.Beat(l.pace.ticking)
		}
		hurry := in.more && !in.flooded() // audio is waiting in the socket
		active, packets, oldest := int(s.active.Load()), in.count, int64(Never)
		for i := l.index; l.index < active && i < len(s.shards); i += active {
			sent, since := s.shards[i].run(start, hurry)
			packets, oldest = packets+sent, min(oldest, since)
			if owner := s.shards[i].loop.Load(); owner != l {
				owner.notify()
			}
		}
		end, due := s.now(), in.first
		if l.pace.ticking {
			due = l.pace.next
		}
		behind = in.more || oldest != Never
		l.lag.turn(min(due, start), end, in.wait(oldest, end))
		l.lag.working.Store(behind)
		l.busy.Add(end - start)
		ticked := l.pace.ticking
		if l.pace.turn(start, packets, active); ticked && !l.pace.ticking && l.index == 0 {
			s.cadence.Beat(false) // there may be no further turn
		}
		s.balance(end)
	}
}

// read handles the datagrams of one turn.
func (l *loop) read(buffer []udp.Datagram, now int64) (intake, error) {
	in := intake{first: now, last: now}
	for range maxTurnReads {
		n, more, err := l.queue.Poll(buffer)
		if err != nil {
			return in, err
		}
		for i := range buffer[:n] {
			in.add(l.server.take(&buffer[i]), buffer[i].At)
		}
		if in.more = more; !more {
			break
		}
	}
	return in, nil
}

// wait waits until the next turn is due. On a tick, timed jobs wait for it too.
func (l *loop) wait() error {
	s := l.server
	if l.pace.ticking {
		return l.waitUntil(l.pace.next, false)
	}
	l.asleep.Store(true) // before looking for work, so that work added afterwards wakes the loop
	defer l.asleep.Store(false)
	until, active := int64(Never), int(s.active.Load())
	for i := l.index; l.index < active && i < len(s.shards); i += active {
		if s.shards[i].running.Load() {
			continue // its previous loop notifies this one when it has finished
		}
		if s.shards[i].pending() {
			return nil
		}
		until = min(until, s.shards[i].timers.next.Load())
	}
	return l.waitUntil(until, true)
}

func (l *loop) waitUntil(until int64, arrivals bool) error {
	if until <= l.server.now() {
		return nil
	}
	return l.queue.Wait(until, arrivals)
}

// notify wakes the loop, unless it is running or will run at its next tick anyway.
func (l *loop) notify() {
	if l.asleep.Load() && l.asleep.Swap(false) {
		l.queue.Wake()
	}
}
