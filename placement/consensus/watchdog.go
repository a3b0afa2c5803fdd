package consensus

import (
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
	// A disk is slow once slowWrites canary writes in a row have each taken slowWrite. A healthy one needs a few
	// milliseconds, and every new room waits for one.
	slowWrite  = 400 * time.Millisecond
	slowWrites = 8
	// A leader with a slow disk hands over once per handOverInterval, so that leadership does not circle if all disks
	// are slow.
	handOverInterval = 4 * time.Minute
	// stallMemory is how long a stall is reported after it has ended.
	stallMemory = time.Minute
)

// DiskState is what the watchdog has observed.
type DiskState struct {
	// Stalled is how long the current write has taken, once this server has disconnected because of it.
	Stalled time.Duration
	// Paused is the length of a stall that has ended within the last minute.
	Paused time.Duration
	Slow   bool
}

// Disk returns the state of the disk.
func (c *Consensus) Disk() DiskState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.disk
}

// watchDisk runs until Raft shuts down. It monitors both Raft's own writes and the canary writes. A stall is never
// fatal: the write either completes, and Raft resumes, or fails, and checksumStore abandons Raft.
func (c *Consensus) watchDisk() {
	canary := &canary{busy: newStopwatch()}
	trigger := make(chan struct{})
	defer close(trigger)
	// Close does not wait for this goroutine, because it may be blocked in a stalled fsync.
	fault.Critical(nil, func() { canary.run(c.cfg, trigger) })
	tick := time.NewTicker(canaryInterval / 2)
	defer tick.Stop()
	var (
		disk                    DiskState
		recoveredAt, handedOver time.Time
	)
	for {
		select {
		case <-c.raftDown:
			return
		case <-tick.C:
		}
		stalled := max(c.store.writing.elapsed(), canary.busy.elapsed())
		select {
		case trigger <- struct{}{}:
		default: // the previous canary write is still in progress
		}
		switch {
		case stalled >= isolateAfter && disk.Stalled == 0:
			disk.Stalled = stalled
			c.cfg.Log.Warn("disk is stalled; disconnecting so that the other nodes can elect a leader", "stalled", stalled)
			c.layer.setIsolated(true)
		case stalled >= isolateAfter:
			disk.Stalled = stalled
		case disk.Stalled > 0 && stalled < slowWrite && c.Failed() == nil:
			disk.Stalled, disk.Paused, recoveredAt = 0, disk.Stalled, time.Now()
			c.cfg.Log.Info("disk has recovered", "after", disk.Paused)
			c.layer.setIsolated(false)
		case time.Since(recoveredAt) > stallMemory:
			disk.Paused = 0
		}
		disk.Slow = canary.slow.Load() >= slowWrites
		if disk.Slow && c.IsLeader() && time.Since(handedOver) > handOverInterval {
			handedOver = time.Now()
			fault.Critical(&c.tasks, c.handOver)
		}
		c.mu.Lock()
		c.disk = disk
		c.mu.Unlock()
	}
}

// handOver passes leadership to the voter whose log is most complete, if there is another voter.
func (c *Consensus) handOver() {
	if len(c.Servers()) > 1 {
		c.cfg.Log.Warn("disk is slow; transferring raft leadership")
		c.raft.LeadershipTransfer() // the outcome is a change of leader, which is logged
	}
}

// canary times small writes, so that the disk is also monitored while Raft is idle.
type canary struct {
	busy *stopwatch
	slow atomic.Int32 // consecutive slow writes
}

func (c *canary) run(cfg Config, trigger <-chan struct{}) {
	f, err := os.OpenFile(filepath.Join(cfg.Dir, "canary"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		cfg.Log.Warn("cannot open the canary file; the disk watchdog will only monitor raft's own writes", "err", err)
		for range trigger {
		}
		return
	}
	defer f.Close()
	for range trigger {
		c.busy.start()
		if cfg.Disk == nil || cfg.Disk("canary") == nil {
			f.WriteAt([]byte{1}, 0)
			f.Sync()
		}
		if c.busy.elapsed() >= slowWrite {
			c.slow.Add(1)
		} else {
			c.slow.Store(0)
		}
		c.busy.stop()
	}
}
