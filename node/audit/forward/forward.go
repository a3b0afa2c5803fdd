// Package forward sends the lines of the audit log to the journal or to a syslog collector.
//
// Forwarder.Send only appends to a bounded queue, and one goroutine does all network I/O, so a dead or slow collector
// delays nothing else. Lines that do not fit are replaced by a gap line, which says how many they were.
//
// Syslog has no acknowledgements, but TCP has. A batch counts as delivered once the collector's machine has acknowledged
// it and the connection is still open shortly afterwards, and is otherwise sent again. So a collector can receive a line
// twice. A sender cannot know of lines that a collector loses after receiving them, or of lost datagrams. The hash chain
// reveals all of these. In detail:
//
//   - A line for a local socket counts as delivered once the socket has accepted it.
//   - Only verification reveals lines that a collector, or a proxy in front of it, loses to a crash or to journald's
//     RateLimitBurst. The same applies to the last two seconds before a node crashes.
//   - A gap line also counts the lines that were in transit at a shutdown.
//   - A hung collector is reported once its socket buffers are full.
//   - Over UDP, a node only notices a closed port, and not a lost datagram or a machine that is off, so it warns when it
//     starts. A node on Windows cannot see TCP's acknowledgements.
//   - With audit.dir, a line is forwarded after it is written, so that both copies have the same hashes. A full disk
//     therefore delays both. Without it, each start begins a new hash chain.
//   - Anyone who can edit the collector's copy can insert a gap or a restart, so the last hash proves only the lines
//     after the last of these.
package forward

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"sync"
	"time"

	"maille/relay/backoff"
	"maille/relay/fault"
)

const (
	// closeTimeout limits how long a shutdown waits for the collector.
	closeTimeout = 2 * time.Second
	// stallTimeout is how long a collector may fail or lag before that is reported. It covers a collector's restart.
	stallTimeout = 15 * time.Second
	// errorLogInterval is the minimum interval between log messages about a failing collector.
	errorLogInterval = time.Minute
)

// reconnectBackoff retries quickly after a collector's restart, and twice a minute during a longer outage.
var reconnectBackoff = backoff.Exponential{Initial: 500 * time.Millisecond, Max: 30 * time.Second}

// Line is a line of the audit log.
type Line struct {
	Time  time.Time
	Event string
	JSON  []byte // without a newline
	Hash  string // by which the next line refers to this one
}

// Config configures a Forwarder. All fields are required unless noted.
type Config struct {
	// Transport and Address are the results of config.Audit.Collector.
	Transport, Address string
	// TLS is only used by the transport tls.
	TLS      *tls.Config
	Node     string
	Facility int
	// GapFile carries the number of lines that a shutdown or a crash has dropped to the next start. It may be "".
	GapFile string
	Dial    func(ctx context.Context, network, address string) (net.Conn, error)
	Log     *slog.Logger
	Faults  *fault.Monitor
}

// Forwarder sends lines to one collector. It is safe for concurrent use.
type Forwarder struct {
	cfg     Config
	queue   *queue
	closing chan struct{}
	abort   context.CancelFunc
	wg      sync.WaitGroup

	// The fields below are owned by the run goroutine.
	failures int // since the last delivery
	logged   time.Time

	saved savedGap // owned by the checkpoint goroutine while it runs

	mu      sync.Mutex // guards the fields below
	waiting time.Time  // since when the collector has owed a connection or a delivery; zero if it owes none
	err     error      // the last failure in that time
}

// Start starts a Forwarder. It does not wait for the collector.
func Start(cfg Config) *Forwarder {
	ctx, abort := context.WithCancel(context.Background())
	f := &Forwarder{cfg: cfg, queue: newQueue(), closing: make(chan struct{}), abort: abort}
	f.restoreGap()
	cfg.Faults.Loop(ctx, &f.wg, "audit log forwarding", func() { f.run(ctx) })
	cfg.Faults.Loop(ctx, &f.wg, "audit log checkpoints", f.checkpoint)
	return f
}

// Send queues a line, or drops it. It never blocks.
func (f *Forwarder) Send(l Line) { f.queue.add(l) }

// Status describes a Forwarder for the operator.
type Status struct {
	// Stalled is nil unless the collector has been failing or lagging for some time.
	Stalled error
	Dropped Drops
	// LastDrop is zero if no line was dropped.
	LastDrop time.Time
}

// Status does not block.
func (f *Forwarder) Status() (s Status) {
	s.Dropped, s.LastDrop = f.queue.drops()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waiting.IsZero() || time.Since(f.waiting) < stallTimeout {
		return s
	}
	s.Stalled = f.err
	if f.err == nil {
		s.Stalled = errHung
	}
	return s
}

// Close sends what it can within closeTimeout, and drops the rest. Call it once, after the last Send.
func (f *Forwarder) Close() {
	close(f.closing)
	timeout, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	context.AfterFunc(timeout, f.abort)
	f.wg.Wait()
	gap := f.queue.undelivered(0)
	if gap.lost > 0 {
		f.cfg.Log.Error("audit log lines were not forwarded before the shutdown", "to", f.cfg.Address, "lines", gap.lost)
	}
	f.saveGap(gap)
}

func (f *Forwarder) run(ctx context.Context) {
	for {
		last := f.isClosing()
		err := f.connectAndSend(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		f.failed(err)
		if last {
			return
		}
		select {
		case <-time.After(reconnectBackoff.Delay(f.failures - 1)):
		case <-f.closing: // one more attempt
		}
	}
}

func (f *Forwarder) isClosing() bool {
	select {
	case <-f.closing:
		return true
	default:
		return false
	}
}

// connectAndSend uses one connection until it fails. It returns nil once Close was called and all lines are delivered.
// It connects even if no line is waiting, so that a wrong setting shows before the first meeting.
func (f *Forwarder) connectAndSend(ctx context.Context) (err error) {
	f.await(nil)
	c, err := connect(ctx, f.cfg)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			c.abort()
		}
		c.close()
	}()
	for {
		batch := f.queue.take(c.batchSize())
		f.await(batch)
		count, err := c.deliver(batch)
		f.queue.confirm(count)
		if err != nil {
			return err
		}
		f.delivered()
		select {
		case <-f.queue.ready:
		case <-c.broken:
			return c.err
		case <-f.closing:
			if f.queue.empty() {
				return nil
			}
		}
	}
}

// await starts the stall timeout. It counts the time in the queue, so that a collector that falls behind is reported.
func (f *Forwarder) await(batch []item) {
	since := time.Now()
	if len(batch) > 0 && batch[0].lost == 0 {
		since = batch[0].queued
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.waiting.IsZero() {
		f.waiting = since
	}
}

func (f *Forwarder) delivered() {
	f.failures = 0
	f.mu.Lock()
	defer f.mu.Unlock()
	f.waiting, f.err = time.Time{}, nil
}

func (f *Forwarder) failed(err error) {
	f.failures++
	if time.Since(f.logged) >= errorLogInterval {
		f.logged = time.Now()
		dropped, _ := f.queue.drops()
		f.cfg.Log.Warn("cannot forward the audit log; meetings are not affected",
			"to", f.cfg.Address, "err", err, "dropped", dropped.Total())
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}
