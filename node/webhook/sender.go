package webhook

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
)

const (
	// maxEvents limits the number of events waiting to be written to the shared store.
	maxEvents = 4096
	// checkInterval is how often the sender checks whether nodes with pending events are still alive.
	checkInterval = time.Second
	// closeTimeout is how long Close waits for deliveries to finish. Other nodes make the remaining deliveries.
	closeTimeout = 2 * time.Second
)

// Config configures a Sender. All fields except URLs are required.
type Config struct {
	Node string
	// URLs receive every event whose name is listed in Events. A recording can specify additional webhooks.
	URLs, Events []string
	// Key selects the API key in Keys that signs requests.
	Key    string
	Keys   *auth.Verifier
	Shared *shared.Store
	// Nodes returns the other nodes that are linked to this one or alive according to gossip.
	Nodes func() []string
	Dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	Now   func() time.Time
	// Rand returns numbers between 0 and 1, which are used for retry jitter.
	Rand func() float64
	Log  *slog.Logger
}

// Sender sends events. It is safe for concurrent use.
type Sender struct {
	cfg      Config
	run      string
	urls     map[string]string // by targetID
	client   *http.Client
	events   chan *livekit.WebhookEvent
	wake     chan struct{}
	closing  chan struct{}
	written  chan struct{} // closed when write returns
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	counters counters

	mu        sync.Mutex // guards the fields below
	sched     *scheduler
	ownership *ownership
	free      []string // keys available for reuse
	keys      int      // number of keys allocated so far
	last      int64    // highest record.At seen from any node
}

// New starts a Sender. It resumes delivery of the events left over from the node's previous run.
func New(cfg Config) *Sender {
	run := runOf(cfg.Node, cfg.Now())
	s := &Sender{
		cfg: cfg, run: run, urls: make(map[string]string), client: newClient(cfg.Dial),
		events: make(chan *livekit.WebhookEvent, maxEvents), wake: make(chan struct{}, 1),
		closing: make(chan struct{}), written: make(chan struct{}), ownership: newOwnership(run, cfg.Now()),
	}
	for _, url := range cfg.URLs {
		s.urls[targetID(url)] = url
	}
	s.sched = newScheduler(run, slices.Collect(maps.Keys(s.urls)))
	s.ctx, s.cancel = context.WithCancel(context.Background())
	cfg.Shared.Watch(prefix, func(key string, _ []byte) { s.changed(key) })
	for _, r := range cfg.Shared.List(prefix) {
		left, err := decode(r.Value)
		if nodeOf(runIn(r.Key)) == cfg.Node && (err != nil || s.urls[left.Target] == "" && left.URL == "") {
			cfg.Shared.Delete(r.Key) // its URL is no longer configured
			continue
		}
		s.changed(r.Key)
	}
	s.wg.Go(s.write)
	s.wg.Go(s.send)
	return s
}

// Event queues an event for delivery. The caller must not modify the event afterwards. Event never blocks.
func (s *Sender) Event(e *livekit.WebhookEvent) {
	if (len(s.urls) == 0 || !slices.Contains(s.cfg.Events, e.Event)) && len(webhooksOf(e.EgressInfo)) == 0 {
		return
	}
	select {
	case s.events <- e:
	default:
		s.drop(full, errFull)
	}
}

// Close keeps delivering for up to closeTimeout, then waits for all goroutines to exit.
func (s *Sender) Close() {
	close(s.closing)
	<-s.written
	deadline := time.NewTimer(closeTimeout)
	defer deadline.Stop()
	tick := time.NewTicker(closeTimeout / 100)
	defer tick.Stop()
	for timedOut := false; !timedOut && !s.idle(); {
		select {
		case <-tick.C:
		case <-deadline.C:
			timedOut = true
		}
	}
	s.cancel()
	s.wg.Wait()
	s.client.CloseIdleConnections()
}

func (s *Sender) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sched.idle(s.cfg.Now())
}

// send starts deliveries when they are due.
func (s *Sender) send() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for checked := (time.Time{}); ; {
		now := s.cfg.Now()
		if now.Sub(checked) >= checkInterval {
			checked = now
			s.check(now)
		}
		s.mu.Lock()
		start, nextAt := s.sched.next(now)
		others, waiting := s.sched.hasOtherRuns(), s.sched.waiting()
		s.mu.Unlock()
		for _, d := range start {
			s.wg.Go(func() { s.deliver(d) })
		}
		nextAt = earlier(nextAt, s.counters.report(s.cfg.Log, now, waiting))
		if others {
			nextAt = earlier(nextAt, checked.Add(checkInterval))
		}
		if nextAt.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(nextAt.Sub(now))
		}
		select {
		case <-s.ctx.Done():
			return
		case <-s.wake:
		case <-timer.C:
		}
	}
}

// earlier returns the earlier of two times. The zero time means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// check re-evaluates whose events this node delivers.
func (s *Sender) check(now time.Time) {
	alive := s.cfg.Nodes()
	s.mu.Lock()
	before, mine := s.sched.mine, s.ownership.runs(slices.Collect(maps.Keys(s.sched.runs)), alive, now)
	if !maps.Equal(before, mine) {
		s.sched.setRuns(mine)
	}
	s.sched.expire(now)
	s.sched.pruneTargets()
	s.mu.Unlock()
	for _, node := range takenOver(before, mine, s.cfg.Node) {
		s.cfg.Log.Warn("taking over webhook delivery from a node that is gone", "gone", node)
	}
}

func (s *Sender) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}
