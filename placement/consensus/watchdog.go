package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"maille/relay/fault"
)

// stopwatch measures how long an operation has been running. It uses the monotonic clock, so
// that setting the host's clock does not look like a stall.
type stopwatch struct {
	base      time.Time
	startedAt atomic.Int64 // start time in ns since base, or 0 if no operation is running
}

func newStopwatch() *stopwatch { return &stopwatch{base: time.Now()} }

func (w *stopwatch) start() { w.startedAt.Store(max(int64(time.Since(w.base)), 1)) }
func (w *stopwatch) stop()  { w.startedAt.Store(0) }

func (w *stopwatch) elapsed() time.Duration {
	if at := w.startedAt.Load(); at != 0 {
		return time.Since(w.base) - time.Duration(at)
	}
	return 0
}

// While an fsync is stalled, a leader still sends heartbeats but commits nothing, so its followers see no reason to
// elect a new one. A watchdog therefore monitors how long writes take.
const (
	// canaryInterval is how often the watchdog probes the disk with a small write and fsync.
	canaryInterval = 500 * time.Millisecond
	// isolateAfter is how long a write may stall before this server closes its peer connections to force the election
	// of a new leader. It cannot transfer leadership instead, because Raft would first wait for the stalled write.
	isolateAfter = 2 * time.Second
	// abandonAfter is how long a write may stall before this node permanently abandons Raft.
	abandonAfter = 5 * time.Second
)

// watchDisk runs until Raft shuts down. It monitors both Raft's own writes and the canary writes.
func (c *Consensus) watchDisk() {
	canary := newStopwatch()
	trigger := make(chan struct{})
	defer close(trigger)
	// Close does not wait for this goroutine, because it may be blocked in a stalled fsync.
	fault.Critical(nil, func() { runCanary(c.cfg, trigger, canary) })
	tick := time.NewTicker(canaryInterval / 2)
	defer tick.Stop()
	isolated := false
	for {
		select {
		case <-c.raftDown:
			return
		case <-tick.C:
		}
		select {
		case trigger <- struct{}{}:
		default: // the previous canary write is still in progress
		}
		stalled := max(c.store.writing.elapsed(), canary.elapsed())
		switch {
		case stalled >= abandonAfter:
			c.abandonRaft(fmt.Errorf("consensus: disk stalled for %v", stalled.Round(time.Second)))
			return
		case stalled >= isolateAfter && !isolated:
			isolated = true
			c.cfg.Log.Warn("disk is stalled; disconnecting so that the other nodes can elect a leader", "stalled", stalled)
			c.layer.setIsolated(true)
		case stalled == 0 && isolated:
			isolated = false
			c.cfg.Log.Info("disk has recovered")
			c.layer.setIsolated(false)
		}
	}
}

func runCanary(cfg Config, trigger <-chan struct{}, busy *stopwatch) {
	f, err := os.OpenFile(filepath.Join(cfg.Dir, "canary"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		cfg.Log.Warn("cannot open the canary file; the disk watchdog will only monitor raft's own writes", "err", err)
		for range trigger {
		}
		return
	}
	defer f.Close()
	for range trigger {
		busy.start()
		if cfg.Disk == nil || cfg.Disk("canary") == nil {
			f.WriteAt([]byte{1}, 0)
			f.Sync()
		}
		busy.stop()
	}
}
