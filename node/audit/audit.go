// Package audit writes a tamper-evident log of who did what on a node.
//
// Each file holds one day (UTC), with one JSON object per line. Each line contains the SHA-256 hash of the previous
// line, even across files, so Verify can detect a line that was changed, deleted or inserted. The hash is not keyed, so
// anyone who can write the files can recompute all later hashes. To detect that, and to detect lines removed from the
// end, store the hash that Verify returns on another machine.
//
// Package forward sends the same lines to the journal or a syslog collector, once they are in the file. A node that has
// no directory only forwards them, and starts a new hash chain each time that it starts.
package audit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/audit/forward"
	"maille/relay/fault"
)

const (
	// maxQueue is the number of entries that can be queued while the disk is slow or full.
	maxQueue = 8192
	// maxBatch is the maximum number of entries written in one batch.
	maxBatch = 1024
	// flushInterval is the longest that an entry waits before it is written to disk, provided the disk keeps up.
	flushInterval = time.Second
	// errorLogInterval is the minimum interval between log messages about a failing disk.
	errorLogInterval = time.Minute
)

// Config configures a Log. Node, Now and Log are required.
type Config struct {
	// Dir is "" if lines are only forwarded.
	Dir, Node string
	// Forward, which may be nil, receives each line after it was written. It must not block.
	Forward func(forward.Line)
	// FullAddresses logs complete IP addresses. Otherwise they are masked to their network prefix.
	FullAddresses bool
	Now           func() time.Time
	Log           *slog.Logger
	Faults        *fault.Monitor

	open func(path string) (file, error) // for tests; nil opens real files
}

// Log writes audit entries. It is safe for concurrent use. A nil *Log discards all entries.
type Log struct {
	cfg              Config
	queue            chan Entry
	refusals         *refusals
	stop             context.CancelFunc
	wg               sync.WaitGroup
	written, dropped atomic.Uint64
	lost             atomic.Uint64 // entries dropped since the last written line

	// The fields below are owned by the run goroutine.
	out      *writer // nil after an error
	reported time.Time
}

// Open starts a Log. It fails if the directory is unusable. If the disk is merely full, the Log waits for space.
func Open(cfg Config) (*Log, error) {
	var err error
	if cfg.Dir == "" {
		cfg.open = openNoFile
	} else {
		err = os.MkdirAll(cfg.Dir, 0o700)
	}
	if cfg.open == nil {
		cfg.open = openFile
	}
	l := &Log{cfg: cfg, queue: make(chan Entry, maxQueue), refusals: newRefusals()}
	if err == nil {
		l.out, err = l.resume(cfg.Now())
		if !errors.Is(err, fs.ErrPermission) {
			l.report(err)
			err = nil
		}
	}
	if err != nil {
		return nil, fmt.Errorf("audit log: %w; give the user that runs maille write access to the directory, or set audit.dir to another directory", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	cfg.Faults.Loop(ctx, &l.wg, "audit log", func() { l.run(ctx) })
	return l, nil
}

// Write queues an entry, stamped with the current time. It never blocks: if the queue is full, the entry is counted as
// dropped.
func (l *Log) Write(e Entry) {
	if l == nil {
		return
	}
	e.Time = l.cfg.Now().UTC()
	e.sanitize(l.cfg.FullAddresses)
	select {
	case l.queue <- e:
	default:
		l.drop(1)
	}
}

func (l *Log) drop(n int) {
	l.dropped.Add(uint64(n))
	l.lost.Add(uint64(n))
}

func (l *Log) Stats() (written, dropped uint64) {
	if l == nil {
		return 0, 0
	}
	return l.written.Load(), l.dropped.Load()
}

// Close flushes the queued entries. Entries written after Close are lost.
func (l *Log) Close() {
	if l != nil {
		l.stop()
		l.wg.Wait()
	}
}

func (l *Log) run(ctx context.Context) {
	var batch []Entry
	defer func() { // also after a panic, which can leave the hash chain ahead of the file
		l.drop(len(batch))
		if out := l.out; out != nil {
			l.out = nil
			l.report(out.close())
		}
	}()
	var flush, summary <-chan time.Time // nil while there is nothing to write
	for {
		queue, summaryDue, omitted := l.queue, summary, l.refusals.due
		if len(batch) >= maxBatch {
			queue, summaryDue = nil, nil
		}
		if summary != nil {
			omitted = nil
		}
		select {
		case e := <-queue:
			if batch = append(batch, e); len(batch) >= maxBatch {
				batch = l.flush(batch)
			}
		case <-flush:
			batch, flush = l.flush(batch), nil
		case <-omitted:
			summary = time.After(summaryInterval)
		case <-summaryDue:
			batch, summary = append(batch, l.refusals.summary(l.cfg.Now())...), nil
		case <-ctx.Done():
			for len(l.queue) > 0 {
				batch = append(batch, <-l.queue)
			}
			batch = l.flush(append(batch, l.refusals.summary(l.cfg.Now())...))
			return
		}
		if flush == nil && len(batch) > 0 {
			flush = time.After(flushInterval)
		}
	}
}

// flush writes entries to disk and returns those that could not be written.
func (l *Log) flush(batch []Entry) []Entry {
	var err error
	for len(batch) > 0 && err == nil {
		if l.out == nil {
			l.out, err = l.resume(batch[0].Time)
		}
		if err == nil {
			var n int
			n, err = l.append(batch)
			batch = batch[n:]
		}
	}
	if err == nil && l.out != nil {
		err = l.out.Sync()
	}
	if err != nil && l.out != nil {
		_ = l.out.close() // Log.resume will reread the file to recover the hash chain
		l.out = nil
	}
	l.report(err)
	return batch
}

func (l *Log) report(err error) {
	now := l.cfg.Now()
	if err == nil || now.Sub(l.reported) < errorLogInterval {
		return
	}
	l.reported = now
	l.cfg.Log.Error("cannot write the audit log; meetings are not affected", "err", err, "dropped", l.dropped.Load())
}
