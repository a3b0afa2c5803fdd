package webhook

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/limits/destination"
	"maille/node/store/journal"
	"maille/node/util/httpclient"
	"maille/proto/livekit"
	"maille/relay/fault"
)

const (
	// maxEvents limits the number of events waiting to enter the outbox. At most half are witnessed events.
	maxEvents = 8192
	// joinTimeout is how long a node that has just started waits for its links before it sends events. Without links,
	// it would wrongly consider itself the sender for rooms whose earlier events are on other nodes.
	joinTimeout = 10 * time.Second
	// Close keeps starting attempts for up to drainTimeout, waits up to responseTimeout for the responses, and then
	// waits up to flushTimeout for peers to acknowledge the last messages. It usually takes only one round trip.
	drainTimeout    = 2 * time.Second
	responseTimeout = time.Second
	flushTimeout    = 500 * time.Millisecond
	// handOverTimeout is how long Close then waits for nodes that keep running to store the remaining events.
	handOverTimeout = 3 * time.Second
	// pollInterval is how often the Service polls while it waits for one of the timeouts above.
	pollInterval = 20 * time.Millisecond
)

type state int

const (
	created state = iota
	running
	stopping // no new attempts are started
	closed
)

// Service sends the webhooks of a node. It is safe for concurrent use.
type Service struct {
	cluster  *cluster.Cluster
	raft     cluster.Log
	log      *slog.Logger
	keys     *auth.Verifier
	faults   *fault.Monitor
	routes   atomic.Pointer[routes]
	accepted acceptedKeys
	// client connects to the configured URLs, and restricted to those in requests. They share no connections, because the
	// destination policy is applied when a connection is opened.
	client, restricted *http.Client
	proxy              httpclient.Proxy
	destinations       destination.Policy
	channel            *cluster.Channel
	journal            *journal.Journal
	random             func() float64 // for retry jitter
	counters           counters

	events  chan incoming
	repeats chan struct{} // capacity 1
	wake    chan struct{} // capacity 1
	closing chan struct{}
	intake  sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	state    state
	outbox   *outbox
	relaying int // attempts in flight for other nodes
}

// New opens the outbox and subscribes to the node's events. A node needs the Service even without URLs, because a
// recording can specify its own.
func New(d feature.Deps) (*Service, error) {
	proxy := httpclient.Through(d.Config.OutboundProxy)
	s := &Service{
		cluster: d.Cluster, raft: d.Raft, log: d.Log, keys: d.Keys,
		faults: d.Faults, random: rand.Float64,
		client: newClient(d.Faults, d.Net.DialContext, proxy), restricted: newClient(d.Faults, d.Destinations.Dialer(d.Net), nil),
		proxy: proxy, destinations: d.Destinations,
		events: make(chan incoming, maxEvents), repeats: make(chan struct{}, 1),
		wake: make(chan struct{}, 1), closing: make(chan struct{}),
	}
	now := s.cluster.Now()
	r := routesOf(d.Config)
	s.routes.Store(r)
	s.outbox = newOutbox(d.Cluster.Self(), r.targetIDs(), s, now)
	s.outbox.share = shareOf(len(r.endpoints))
	var unused []string
	var err error
	s.journal, err = journal.Open(filepath.Join(d.Config.DataDir, fileName), []string{fileFormat}, func(key string, value []byte) error {
		if !s.outbox.load(key, value, now) {
			unused = append(unused, key)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, key := range unused {
		s.journal.Delete(key)
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.channel = d.Cluster.OpenChannel(cluster.ChannelConfig{Name: channelName, Up: s.linkUp, Encode: s.encode, Receive: s.receive})
	d.Cluster.OnChange(s.nodeChanged)
	relayMethod.Serve(d.Cluster, s.serveRelay)
	d.Events.Subscribe(s.event)
	d.Events.SubscribeRepeats(s.event, s.witness)
	d.Problems(s.problems)
	d.Metrics(NewMetrics(s.Stats))
	d.Config.OnReload(func() { s.reload(*d.Config.Current()) })
	return s, nil
}

// Start starts delivering events, including those left over from before a restart.
func (s *Service) Start() {
	alone := s.alone()
	s.update(func(now time.Time) {
		s.state = running
		s.outbox.resume(alone, now)
	})
	for _, peer := range s.cluster.Peers() {
		s.linkUp(peer)
	}
	s.faults.Loop(s.ctx, &s.intake, "webhook intake", s.takeEvents)
	s.faults.Loop(s.ctx, &s.wg, "webhook delivery", s.run)
}

// Close briefly continues to deliver the events that are due, and then waits for all goroutines to exit. The remaining
// events are delivered by other nodes, or by this node after a restart.
func (s *Service) Close() error {
	close(s.closing)
	s.intake.Wait()
	o := s.outbox
	s.await(drainTimeout, func() bool { return s.state == created || !o.busy() && !o.hasUntried(s.cluster.Now().Add(copyTimeout)) })
	s.update(func(time.Time) { s.state = stopping })
	s.await(responseTimeout, func() bool { return !o.busy() && s.relaying == 0 })
	s.takeQueued() // a Raft leader still produces room events while it shuts down
	s.update(func(time.Time) { o.askPeers() })
	s.await(flushTimeout, o.allAnswered)
	s.await(handOverTimeout, o.handOver)
	s.update(func(time.Time) { s.state = closed })
	s.cancel()
	s.wg.Wait()
	s.client.CloseIdleConnections()
	s.restricted.CloseIdleConnections()
	return s.journal.Close()
}

// await polls a condition, with mu held, until it is true or the timeout expires.
func (s *Service) await(timeout time.Duration, condition func() bool) {
	for deadline := s.cluster.Now().Add(timeout); s.cluster.Now().Before(deadline); time.Sleep(pollInterval) {
		var ok bool
		if s.locked(func() { ok = condition() }); ok {
			return
		}
	}
}

// update calls fn with mu held, unless the Service is closed, and then wakes the run loop.
func (s *Service) update(fn func(now time.Time)) {
	defer s.wakeUp()
	s.locked(func() {
		if s.state != closed {
			fn(s.cluster.Now())
		}
	})
}

// locked calls fn with mu held, and releases mu even if fn panics.
func (s *Service) locked(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
}

// unit returns the unit for one piece of work on an event.
func (s *Service) unit(event, id string) *fault.Unit {
	return s.faults.Unit(fault.Webhook, nil, "event", event, "id", id)
}

func (s *Service) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// incoming is an event that this node has published, or that it expects producer to publish.
type incoming struct {
	*livekit.WebhookEvent
	witnessed bool
	producer  string
}

// witness queues an event of another node, unless the queue is half full. It never blocks.
func (s *Service) witness(e *livekit.WebhookEvent, producer string) {
	if s.routes.Load().wanted(e) && len(s.events) < maxEvents/2 {
		select {
		case s.events <- incoming{e, true, producer}:
		default:
		}
	}
}

// event queues an event that this node generated. It never blocks.
func (s *Service) event(e *livekit.WebhookEvent) {
	if !s.routes.Load().wanted(e) {
		return
	}
	select {
	case s.events <- incoming{WebhookEvent: e}:
	default:
		s.drop(full, errFull)
	}
}

// takeEvents moves queued events into the outbox until Close is called.
func (s *Service) takeEvents() {
	for {
		select {
		case e := <-s.events:
			s.admit(e)
		case <-s.repeats:
			s.produceAll(s.outbox.takeRepeats)
		case <-s.closing:
			s.takeQueued()
			return
		}
	}
}

// takeQueued moves the events that are queued now into the outbox. Only one goroutine may read the queue at a time.
func (s *Service) takeQueued() {
	for range len(s.events) {
		s.admit(<-s.events)
	}
	s.produceAll(s.outbox.takeRepeats)
}

func (s *Service) admit(in incoming) {
	s.produceAll(func() []*livekit.WebhookEvent { return s.outbox.admit(in, s.cluster.Now()) })
}

// produceAll produces the events that take returns. It calls take with mu held.
func (s *Service) produceAll(take func() []*livekit.WebhookEvent) {
	var list []*livekit.WebhookEvent
	s.update(func(time.Time) { list = take() })
	for _, e := range list {
		s.produce(e)
	}
}

// produce adds an event to the outbox, once for each of its targets.
func (s *Service) produce(from *livekit.WebhookEvent) {
	if err := s.unit(from.Event, from.Id).Do(func() { s.fanOut(from) }); err != nil {
		s.drop(poison, err)
	}
}

func (s *Service) fanOut(from *livekit.WebhookEvent) {
	body, err := bodyOf(from)
	if err != nil {
		s.drop(tooLarge, err)
		return
	}
	for _, e := range s.routes.Load().targets(from) {
		e.Room, e.Id, e.Name, e.Body = roomOf(from), from.Id, from.Event, body
		s.locked(func() { e.At = s.outbox.stamp(s.cluster.Now()) })
		if err := checkSize(e); err != nil {
			s.drop(tooLarge, err)
			continue
		}
		s.update(func(now time.Time) { s.outbox.produce(e, now) })
	}
}

// run rebalances the outbox and starts attempts when they are due.
func (s *Service) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for joining := s.cluster.Now().Add(joinTimeout); ; {
		now, ready := s.cluster.Now(), true
		if now.Before(joining) {
			if s.joined() {
				joining = now
			} else {
				ready = s.alone()
			}
		}
		nextAt := now.Add(pollInterval)
		if ready {
			nextAt = s.step()
		}
		if nextAt = earlier(nextAt, s.counters.report(s.log, now, s.waiting())); nextAt.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(nextAt.Sub(s.cluster.Now()))
		}
		select {
		case <-s.ctx.Done():
			return
		case <-s.wake:
		case <-timer.C:
		}
	}
}

// step performs the work that is due. It returns when to call it again; zero means never.
func (s *Service) step() (nextAt time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, now := s.outbox, s.cluster.Now()
	if s.state != running {
		return time.Time{}
	}
	resumeAt := o.pausedUntil(now)
	if o.stale && !o.awaitsHello() {
		o.rebalance(now)
	}
	nextAt = o.sweep(now)
	if !resumeAt.IsZero() {
		return resumeAt
	}
	start, at := o.next(now)
	for _, d := range start {
		if o.isRepeat(d.Event) {
			o.skip(d, now)
			s.wakeUp()
			continue
		}
		via := o.route(d)
		s.unit(d.Name, d.Id).Go(&s.wg, func() { s.deliver(d, via) })
	}
	return earlier(nextAt, at)
}

// deliver makes one attempt and records its outcome.
func (s *Service) deliver(d *delivery, via string) {
	r := s.attempt(d, via)
	a := outcomeOf(r)
	s.update(func(now time.Time) {
		pending := !d.removed
		s.outbox.noteRoute(d, via, r)
		retry := s.outbox.attempted(d, a, now, s.random())
		if pending && !retry {
			s.outbox.announce(d, "")
		}
		switch {
		case a == accepted:
			s.counters.deliver()
		case !pending:
		case retry:
			s.counters.retry(errors.New(r.Error))
		case a == panicked:
			s.counters.drop(poison, errors.New(r.Error))
		case a.isFailure():
			s.counters.drop(expired, errors.New(r.Error))
		default:
			s.counters.drop(refusedEvent, errors.New(r.Error))
		}
	})
}

// These methods and drop implement the effects interface.

func (s *Service) repeat() {
	select {
	case s.repeats <- struct{}{}:
	default:
	}
}

func (s *Service) queue(peer, item string)       { s.channel.Queue(peer, item) }
func (s *Service) save(key string, value []byte) { s.journal.Put(key, value) }
