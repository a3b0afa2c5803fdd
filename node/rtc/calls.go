package rtc

import (
	"sync"

	"maille/relay/fault"
)

// Calls is a queue that runs functions in order. Its goroutine exists only while the queue is not empty.
type Calls struct {
	// Unit recovers a panic in a function, after which the remaining functions still run. Set it before the first Add.
	Unit *fault.Unit

	goroutine sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	dequeued sync.Cond
	queue    []func()
	running  bool
	closed   bool
}

func NewCalls() *Calls {
	c := new(Calls)
	c.dequeued.L = &c.mu
	return c
}

// Add appends f to the queue. It does nothing after Close.
func (c *Calls) Add(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.add(f)
	}
}

func (c *Calls) add(f func()) {
	c.queue = append(c.queue, f)
	if !c.running {
		c.running = true
		c.Unit.Go(&c.goroutine, func() {
			for f := c.next(); f != nil; f = c.next() {
				_ = c.Unit.Do(f)
			}
		})
	}
}

func (c *Calls) next() (f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running = len(c.queue) > 0; c.running {
		f, c.queue = c.queue[0], c.queue[1:]
		c.dequeued.Broadcast()
	}
	return f
}

// Below blocks until fewer than n functions are queued, and reports whether it had to wait.
func (c *Calls) Below(n int) (waited bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; len(c.queue) >= n; waited = true {
		c.dequeued.Wait()
	}
	return waited
}

// Close queues a final function. If drop is set, the functions that are still queued are discarded.
func (c *Calls) Close(drop bool, last func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if c.closed = true; drop {
		c.queue = nil
	}
	c.add(last)
}

// Wait blocks until the final function has returned. Call it after Close.
func (c *Calls) Wait() { c.goroutine.Wait() }
