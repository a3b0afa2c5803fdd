package sim

import (
	"net"
	"os"
	"sync"
	"time"
)

// deadline implements an I/O deadline: when it expires, it wakes the goroutines waiting on a sync.Cond. It is guarded
// by the Cond's mutex.
type deadline struct {
	passed bool
	timer  *time.Timer
	calls  uint64 // number of set calls, used to ignore stale timers
}

func (d *deadline) set(t time.Time, c *sync.Cond) {
	d.stop()
	d.calls++
	d.passed = false
	if t.IsZero() {
		return
	}
	wait := time.Until(t)
	if wait <= 0 {
		d.passed = true
		c.Broadcast()
		return
	}
	call := d.calls
	d.timer = time.AfterFunc(wait, func() {
		c.L.Lock()
		defer c.L.Unlock()
		if d.calls == call {
			d.passed = true
			c.Broadcast()
		}
	})
}

func (d *deadline) stop() {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
}

// err returns the error that a blocked call must return now, or nil if it should keep waiting.
func (d *deadline) err(closed bool) error {
	switch {
	case closed:
		return net.ErrClosed
	case d.passed:
		return os.ErrDeadlineExceeded
	}
	return nil
}
