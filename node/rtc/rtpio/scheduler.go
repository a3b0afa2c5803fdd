package rtpio

import (
	"container/heap"
	"sync"
	"time"

	"maille/relay/fault"
)

// A job's run time is rounded up to a multiple of one of these intervals (its grid), in nanoseconds since the scheduler
// started. The jobs of many clients therefore run together: waking the process for each one would cost more than the
// jobs themselves.
const (
	Soon    = int64(5 * time.Millisecond) // for queued packets
	Regular = int64(50 * time.Millisecond)
)

// Never is the run time of a Job that is not scheduled.
const Never = 1<<63 - 1

// Scheduler runs the timed work of all clients on one goroutine, because a timer and a goroutine per client would cost
// more than the work itself. Times are in nanoseconds on the scheduler's clock.
type Scheduler struct {
	now  func() int64
	base int64 // when the scheduler started
	turn func(func())
	wake chan struct{} // signals that the earliest job has changed
	done chan struct{}
	wg   sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	jobs    jobs
	running *Job
	idle    sync.Cond // signalled when the running job returns
}

// Job is a unit of timed work, which must not block. Methods on a nil Job do nothing.
type Job struct {
	scheduler *Scheduler
	unit      *fault.Unit
	run       func(now int64) (next int64)
	grid      int64
	at        int64
	index     int // heap index, -1 if not in the heap
	ended     bool
}

// NewScheduler starts a scheduler, which runs until Close. Jobs that are due at the same time run within a single call
// to turn.
func NewScheduler(now func() int64, turn func(func())) *Scheduler {
	a := &Scheduler{now: now, base: now(), turn: turn, wake: make(chan struct{}, 1), done: make(chan struct{})}
	a.idle.L = &a.mu
	fault.Critical(&a.wg, a.work)
	return a
}

// Add creates a job that calls run under unit. run returns the job's next run time, or Never. The jobs of a failed unit
// no longer run.
func (a *Scheduler) Add(unit *fault.Unit, grid int64, run func(now int64) (next int64)) *Job {
	return &Job{scheduler: a, unit: unit, run: run, grid: grid, at: Never, index: -1}
}

// RunAt schedules the job for the given time, rounded up to its grid, unless it is already scheduled to run earlier.
func (j *Job) RunAt(at int64) {
	if j != nil {
		j.scheduler.mu.Lock()
		defer j.scheduler.mu.Unlock()
		j.scheduler.schedule(j, at)
	}
}

func (a *Scheduler) schedule(j *Job, at int64) {
	if at != Never {
		at = a.base + (at-a.base+j.grid-1)/j.grid*j.grid
	}
	if j.ended || at >= j.at {
		return
	}
	j.at = at
	if j.index < 0 {
		heap.Push(&a.jobs, j)
	} else {
		heap.Fix(&a.jobs, j.index)
	}
	if j.index == 0 {
		select {
		case a.wake <- struct{}{}:
		default:
		}
	}
}

// End cancels the job and waits for it to return if it is running. It must not be called from the job itself.
func (j *Job) End() {
	if j == nil {
		return
	}
	a := j.scheduler
	a.mu.Lock()
	defer a.mu.Unlock()
	j.ended = true
	if j.index >= 0 {
		heap.Remove(&a.jobs, j.index)
	}
	for a.running == j {
		a.idle.Wait()
	}
}

// Close stops the scheduler and waits for any running job to return.
func (a *Scheduler) Close() {
	close(a.done)
	a.wg.Wait()
}

func (a *Scheduler) work() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var next int64
	run := func() { next = a.runReady() }
	for {
		a.turn(run)
		wait := timer.C
		if next == Never {
			wait = nil
		} else {
			timer.Reset(time.Duration(max(next-a.now(), 0)))
		}
		select {
		case <-a.done:
			return
		case <-a.wake:
		case <-wait:
		}
	}
}

// runReady runs the jobs that are due and returns the run time of the next job.
func (a *Scheduler) runReady() (next int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.jobs) > 0 {
		j, now := a.jobs[0], a.now()
		if j.at > now {
			return j.at
		}
		heap.Pop(&a.jobs)
		j.at, a.running = Never, j
		a.mu.Unlock()
		at := int64(Never)
		if !j.unit.Failed() {
			_ = j.unit.Do(func() { at = j.run(now) })
		}
		a.mu.Lock()
		a.running = nil
		a.idle.Broadcast()
		a.schedule(j, at)
	}
	return Never
}

// jobs is a min-heap ordered by run time.
type jobs []*Job

func (q jobs) Len() int           { return len(q) }
func (q jobs) Less(i, j int) bool { return q[i].at < q[j].at }
func (q jobs) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].index, q[j].index = i, j
}

func (q *jobs) Push(x any) {
	j := x.(*Job)
	j.index = len(*q)
	*q = append(*q, j)
}

func (q *jobs) Pop() any {
	last := len(*q) - 1
	j := (*q)[last]
	(*q)[last] = nil
	*q, j.index = (*q)[:last], -1
	return j
}
