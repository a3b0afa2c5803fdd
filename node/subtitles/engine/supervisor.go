package engine

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/models/installer"
	"maille/relay/fault"
)

// The delay before a restart doubles between these limits, until the worker has answered again.
const minRestartDelay, maxRestartDelay = time.Second, time.Minute

// supervisor keeps a worker running, and passes it one job at a time in each lane. It is safe for concurrent use.
type supervisor struct {
	dir            string
	log            *slog.Logger
	jobs           chan job
	backgroundJobs chan job
	ctx            context.Context
	cancel         context.CancelFunc
	wg             sync.WaitGroup
	users          int // guarded by running.mu
}

type job struct {
	question question
	pcm      []int16
	done     chan outcome // capacity 1
}

type outcome struct {
	answer answer
	err    error
}

// running lets the nodes of one process, such as those of `maille dev`, share the memory of an installation's models.
var running = struct {
	mu    sync.Mutex // guards byDir
	byDir map[string]*supervisor
}{byDir: make(map[string]*supervisor)}

// acquire runs the engine that is installed in dir, until each caller has released it.
func acquire(dir string, log *slog.Logger) *supervisor {
	dir = installer.Current(dir)
	running.mu.Lock()
	defer running.mu.Unlock()
	e := running.byDir[dir]
	if e == nil {
		e = &supervisor{dir: dir, log: log, jobs: make(chan job), backgroundJobs: make(chan job)}
		e.ctx, e.cancel = context.WithCancel(context.Background())
		fault.Critical(&e.wg, e.supervise)
		running.byDir[dir] = e
	}
	e.users++
	return e
}

func (e *supervisor) release() {
	running.mu.Lock()
	defer running.mu.Unlock()
	e.users--
	if e.users == 0 {
		delete(running.byDir, e.dir)
		e.cancel()
		e.wg.Wait()
	}
}

func (e *supervisor) ask(ctx context.Context, q question, pcm []int16) (answer, error) {
	j, jobs := job{q, pcm, make(chan outcome, 1)}, e.jobs
	if q.background {
		jobs = e.backgroundJobs
	}
	select {
	case jobs <- j:
	case <-ctx.Done():
		return answer{}, ctx.Err()
	case <-e.ctx.Done():
		return answer{}, e.ctx.Err()
	}
	select {
	case o := <-j.done:
		return o.answer, o.err
	case <-ctx.Done():
		return answer{}, ctx.Err()
	}
}

func (e *supervisor) supervise() {
	for delay := minRestartDelay; ; delay = min(2*delay, maxRestartDelay) {
		answered, err := e.work()
		if e.ctx.Err() != nil {
			return
		}
		if answered {
			delay = minRestartDelay
		}
		e.log.Error("subtitles are interrupted", "err", err, "restart_in", delay)
		e.refuse(err, delay)
	}
}

// work runs one worker until it fails.
func (e *supervisor) work() (answered bool, err error) {
	w, err := startWorker(e.ctx, e.dir)
	if err != nil {
		return false, err
	}
	defer w.stop()
	ctx, fail := context.WithCancelCause(e.ctx)
	defer fail(nil)
	var lanes sync.WaitGroup
	var succeeded atomic.Bool
	for _, jobs := range []chan job{e.jobs, e.backgroundJobs} {
		fault.Critical(&lanes, func() {
			for ctx.Err() == nil {
				select {
				case <-ctx.Done():
				case j := <-jobs:
					a, err := w.ask(j.question, j.pcm)
					if err != nil {
						fail(err)
					} else {
						succeeded.Store(true)
					}
					j.done <- outcome{a, err}
				}
			}
		})
	}
	lanes.Wait()
	return succeeded.Load(), context.Cause(ctx)
}

// refuse fails all jobs for a while, so that participants learn that subtitles are down.
func (e *supervisor) refuse(err error, delay time.Duration) {
	for end := time.After(delay); ; {
		select {
		case j := <-e.jobs:
			j.done <- outcome{err: err}
		case j := <-e.backgroundJobs:
			j.done <- outcome{err: err}
		case <-end:
			return
		case <-e.ctx.Done():
			return
		}
	}
}
