package rtpio

import (
	"math"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// balanceInterval is the time over which the loops' utilisation is measured.
	balanceInterval = int64(100 * time.Millisecond)
	// More loops start when one is busy for more than growAbove of its time, which leaves room for keyframes. It takes
	// two intervals in a row, because a single one may only contain a pause of the process. Loops are merged when each
	// would have been busy for less than shrinkBelow on average, during shrinkDelay. Peaks do not count, because a loop
	// that waits for the CPU seems busy too, and further loops would only add to that wait. A change can reorder a few
	// packets.
	growAbove, shrinkBelow = 0.6, 0.4
	shrinkDelay            = int64(5 * time.Second)
)

// scaler decides how many loops run the shards. The number is a divisor of the number of shards, so that each loop has
// the same share. scaler does no I/O and reads no clock.
type scaler struct {
	shards, active int
	since          int64   // start of the time over which the utilisation is averaged
	sum, count     float64 // of the utilisations since then
	last           float64 // the previous utilisation, or 0 after a change
}

// update takes the utilisation of the busiest loop, from 0 to 1, and returns the number of loops.
func (s *scaler) update(busiest float64, now int64) int {
	more, fewer := min(2*s.active, s.shards), max(s.active/2, 1)
	for s.shards%more != 0 {
		more++
	}
	for s.shards%fewer != 0 {
		fewer--
	}
	sustained, merged := min(busiest, s.last), float64(s.active)/float64(fewer)
	s.last, s.sum, s.count = busiest, s.sum+busiest, s.count+1
	switch {
	case sustained > growAbove:
		*s = scaler{shards: s.shards, active: more, since: now}
	case now-s.since < shrinkDelay:
	case max(s.sum/s.count, busiest)*merged < shrinkBelow:
		*s = scaler{shards: s.shards, active: fewer, since: now, last: busiest}
	default:
		s.since, s.sum, s.count = now, 0, 0
	}
	return s.active
}

// balancer is the state of Server.balance.
type balancer struct {
	at   atomic.Int64  // time of the last measurement
	load atomic.Uint64 // bits of the float64 that Server.Load returns

	mu     sync.Mutex // guards the fields below
	scaler scaler
	pinned bool    // see Config.AllLoops
	busy   []int64 // each loop's busy time at the last measurement
}

// balance measures the loops once per balanceInterval, and changes their number if necessary.
func (s *Server) balance(now int64) {
	b := &s.balancer
	if now-b.at.Load() < balanceInterval || !b.mu.TryLock() {
		return
	}
	defer b.mu.Unlock()
	passed := now - b.at.Load()
	if passed < balanceInterval {
		return
	}
	b.at.Store(now)
	busiest, active := 0.0, int(s.active.Load())
	for i, l := range s.loops {
		busy := l.busy.Load()
		busiest, b.busy[i] = max(busiest, min(float64(busy-b.busy[i])/float64(passed), 1)), busy
	}
	b.load.Store(math.Float64bits(busiest * float64(active) / float64(len(s.shards))))
	if n := b.scaler.update(busiest, now); n != active && !b.pinned {
		s.activate(n)
	}
}

// activate distributes the shards, and their clients' datagrams, over the first n loops.
func (s *Server) activate(n int) {
	s.active.Store(int32(n))
	for i, shard := range s.shards {
		shard.loop.Store(s.loops[i%n])
	}
	s.port.Steer(n)
	for _, l := range s.loops[:n] {
		l.notify()
	}
}

// Load returns the recent utilisation of the busiest shard, from 0 to 1, and the number of loops that run the shards.
// Shards that share a loop are assumed to be equally busy, because they are separated long before one is saturated.
func (s *Server) Load() (busiest float64, loops int) {
	if s.now()-s.balancer.at.Load() < 10*balanceInterval { // otherwise no loop has had a turn
		busiest = math.Float64frombits(s.balancer.load.Load())
	}
	return busiest, int(s.active.Load())
}
