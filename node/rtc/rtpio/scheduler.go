package rtpio

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/udp"
)

// A job's run time is rounded up to a multiple of one of these intervals (its grid), in nanoseconds since the server
// started. The jobs of many clients therefore run together: waking the process for each one would cost more than the
// jobs themselves. A loop that ticks runs them with its next tick.
const (
	Soon    = int64(5 * time.Millisecond) // for queued packets
	Regular = int64(50 * time.Millisecond)
)

// Never is the run time of a Job that is not scheduled.
const Never = udp.Forever

// Job is timed work for one client. It runs on the client's shard, so it must not block. Methods on a nil Job do
// nothing.
type Job struct {
	client *Client
	run    func(now int64) (next int64)
	grid   int64
	at     atomic.Int64

	mu             sync.Mutex // guards the fields below
	idle           sync.Cond  // signalled when run returns
	running, ended bool
}

// NewJob creates a job that calls run under the client's unit. run returns the job's next run time, or Never. The jobs
// of a failed unit no longer run.
func (c *Client) NewJob(grid int64, run func(now int64) (next int64)) *Job {
	j := &Job{client: c, run: run, grid: grid}
	j.at.Store(Never)
	j.idle.L = &j.mu
	return j
}

// RunAt schedules the job for the given time, rounded up to its grid, unless it is already scheduled to run earlier.
func (j *Job) RunAt(at int64) {
	if j == nil || at == Never {
		return
	}
	base := j.client.server.started
	at = base + (at-base+j.grid-1)/j.grid*j.grid
	for old := j.at.Load(); at < old; old = j.at.Load() {
		if j.at.CompareAndSwap(old, at) {
			if s := j.client.shard.Load(); s.timers.add(at, j) {
				s.notify()
			}
			return
		}
	}
}

// End cancels the job and waits for it to return if it is running. It must not be called from the job itself.
func (j *Job) End() {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.ended = true; j.running; {
		j.idle.Wait()
	}
}

// fire runs the job for a timer that has expired.
func (j *Job) fire(at int64) {
	unit, next := j.client.unit, int64(Never)
	if !j.at.CompareAndSwap(at, Never) { // the timer was superseded by an earlier one
		return
	}
	j.mu.Lock()
	for j.running { // on the provisional shard of a client that has just got its route
		j.idle.Wait()
	}
	j.running = !j.ended && !unit.Failed()
	runs := j.running
	j.mu.Unlock()
	if !runs {
		return
	}
	_ = unit.Do(func() { next = j.run(j.client.server.now()) })
	j.mu.Lock()
	j.running = false
	j.idle.Broadcast()
	j.mu.Unlock()
	j.RunAt(next)
}

// timers holds the scheduled jobs of a shard. Because of the grids there are few distinct run times, so it keeps a list
// of jobs for each.
type timers struct {
	next atomic.Int64 // the earliest run time, or Never
	due  []timerSlot  // scratch space of run

	mu    sync.Mutex  // guards the fields below
	slots []timerSlot // latest first
	spare [][]*Job
}

type timerSlot struct {
	at   int64
	jobs []*Job
}

// add schedules a job, and reports whether it is now the earliest.
func (t *timers) add(at int64, j *Job) (earliest bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i, found := slices.BinarySearchFunc(t.slots, at, func(s timerSlot, at int64) int { return cmp.Compare(at, s.at) })
	if !found {
		slot := timerSlot{at: at}
		if n := len(t.spare); n > 0 {
			slot.jobs, t.spare = t.spare[n-1], t.spare[:n-1]
		}
		t.slots = slices.Insert(t.slots, i, slot)
	}
	t.slots[i].jobs = append(t.slots[i].jobs, j)
	if earliest = at < t.next.Load(); earliest {
		t.next.Store(at)
	}
	return earliest
}

// run runs the jobs that were due at now. Jobs that these schedule wait for the next call.
func (t *timers) run(now int64) {
	if t.next.Load() > now {
		return
	}
	t.mu.Lock()
	first := len(t.slots)
	for first > 0 && t.slots[first-1].at <= now {
		first--
	}
	t.due = append(t.due[:0], t.slots[first:]...)
	t.slots = t.slots[:first]
	if t.next.Store(Never); first > 0 {
		t.next.Store(t.slots[first-1].at)
	}
	t.mu.Unlock()
	for _, slot := range slices.Backward(t.due) {
		for _, j := range slot.jobs {
			j.fire(slot.at)
		}
		clear(slot.jobs)
		t.mu.Lock()
		t.spare = append(t.spare, slot.jobs[:0])
		t.mu.Unlock()
	}
}
