package link

import (
	"context"
	"runtime/pprof"
	"sync"
)

// helper is a goroutine that takes over part of a busy link's work. It is started when it is first needed, and only one
// goroutine may call its methods.
type helper struct {
	wake chan struct{} // nil until the goroutine is needed
	busy sync.WaitGroup
}

// task is the work of a helper.
type task interface {
	run()
	// label identifies the helper in a CPU profile.
	label() string
}

// start runs t concurrently. The helper must be idle, and t must be the same in every call.
func (h *helper) start(s *Session, t task) {
	if h.wake == nil {
		h.spawn(s, t)
	}
	h.busy.Add(1)
	h.wake <- struct{}{}
}

func (h *helper) spawn(s *Session, t task) {
	h.wake = make(chan struct{}, 1)
	s.unit.Go(&s.wg, func() {
		pprof.Do(context.Background(), pprof.Labels("loop", t.label()), func(context.Context) {
			for range h.wake {
				s.do(t.run) // wait must return even after a panic
				h.busy.Done()
			}
		})
	})
}

// wait waits until the helper is idle.
func (h *helper) wait() { h.busy.Wait() }

// stop makes the goroutine exit when it has finished its task.
func (h *helper) stop() {
	if h.wake != nil {
		close(h.wake)
	}
}
