package legacy

import (
	"strconv"
	"strings"
	"sync"
	"time"

	"maille/node/webhook"
)

const (
	// takeoverDelay is how long a node must be down before its events are taken over, as in releases of format 1.
	takeoverDelay = 10 * time.Second
	// takeoverInterval is how often that is checked.
	takeoverInterval = time.Second
	// The limits of format 1 for one node's events, per target. Further events are only in the outbox.
	maxMirrored       = 10_000
	maxMirroredBytes  = 8 << 20
	maxMirroredInRoom = 1000
)

// Webhooks keeps the webhook entries of format 1 in step with the outbox for as long as the Bridge is Active:
//
//   - Each event of this node is mirrored as an entry, so that older nodes keep their events behind it and take it over,
//     and so that this node finds it after a rollback.
//   - Entries of this node's earlier runs and of failed nodes move into the outbox.
//   - An event that finishes on one side finishes on the other.
type Webhooks struct {
	bridge *Bridge
	outbox *webhook.Service
	run    string
	stop   chan struct{}
	wg     sync.WaitGroup

	mu      sync.Mutex               // guards the fields below
	pending map[string]*pendingEntry // by entry key
	byEvent map[string]*pendingEntry // by webhook.Key
	slots   map[string]string        // the entry keys of this run, by webhook.Key
	free    []string                 // entry keys for reuse, oldest first
	used    map[mirrorScope]mirrorUsage
}

type pendingEntry struct {
	key     string
	event   *webhook.Event
	adopted bool
}

// mirrorScope is a room of a target, or all of the target if room is empty.
type mirrorScope struct{ target, room string }

type mirrorUsage struct{ events, bytes int }

// NewWebhooks connects a Bridge to an outbox. Call it before either is started, and close the Bridge last.
func NewWebhooks(b *Bridge, outbox *webhook.Service) *Webhooks {
	w := &Webhooks{
		bridge: b, outbox: outbox, run: webhookRun(b.cfg.Cluster.Self(), time.Now()), stop: make(chan struct{}),
		pending: make(map[string]*pendingEntry), byEvent: make(map[string]*pendingEntry), slots: make(map[string]string),
		used: make(map[mirrorScope]mirrorUsage),
	}
	if !b.Active() {
		return w
	}
	outbox.Observe(w.mirror, w.markDone)
	b.Watch(localPrefix, w.changed)
	// Running nodes have their own events in their outboxes by then.
	b.BeforeImport(func() { w.adopt(func(node string) bool { return !b.cfg.Cluster.Alive(node) }) })
	for _, e := range b.List(localPrefix) {
		w.changed(e.Key)
	}
	w.adopt(func(string) bool { return false })
	return w
}

// Start starts to take over the events of failed nodes.
func (w *Webhooks) Start() { w.wg.Go(w.takeOver) }

// Close ends the takeovers. Events are still mirrored while the outbox closes.
func (w *Webhooks) Close() error {
	close(w.stop)
	w.wg.Wait()
	return nil
}

func (w *Webhooks) takeOver() {
	tick := time.NewTicker(takeoverInterval)
	defer tick.Stop()
	for c := w.bridge.cfg.Cluster; w.bridge.Active(); {
		select {
		case <-w.stop:
			return
		case <-tick.C:
		}
		w.adopt(func(node string) bool {
			since, down := c.DownSince(node)
			return down && time.Since(since) >= takeoverDelay && c.Successor(c.Nodes()) == c.Self()
		})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.pending)
	clear(w.byEvent)
}

// adopt moves entries into the outbox: those of this node's earlier runs, and those of other nodes that failed selects.
func (w *Webhooks) adopt(failed func(node string) bool) {
	self, selected := w.bridge.cfg.Cluster.Self(), make(map[string]bool)
	w.mu.Lock()
	defer w.mu.Unlock()
	for key, p := range w.pending {
		if lifeOf(p.event) <= 0 { // the Bridge does not report expiry
			delete(w.pending, key)
			delete(w.byEvent, webhook.Key(p.event))
			continue
		}
		if p.adopted || strings.HasPrefix(key, w.run) {
			continue
		}
		node := webhookNode(key)
		if _, known := selected[node]; !known && node != self {
			if selected[node] = failed(node); selected[node] {
				w.bridge.cfg.Log.Warn("taking over webhook delivery from a node that is gone", "gone", node)
			}
		}
		switch {
		case node == self:
			w.outbox.Adopt(p.event, webhook.RestartHold)
		case selected[node]:
			w.outbox.Adopt(p.event, 0)
		default:
			continue
		}
		p.adopted = true
	}
}

// changed handles a change of an entry, whichever node made it. It reads the entry with mu held, so that the later of
// two changes wins.
func (w *Webhooks) changed(key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var e *webhook.Event
	if value, ok := w.bridge.Get(key); ok {
		var err error
		if e, err = decodeWebhook(value); err != nil {
			w.bridge.cfg.Log.Warn("cannot decode webhook entry", "key", key, "err", err)
			return
		}
	}
	done := len(e.GetBody()) == 0
	if old := w.pending[key]; old != nil {
		id := webhook.Key(old.event)
		if !done && webhook.Key(e) == id {
			return
		}
		// A node that was cut off can mark an earlier event under this key as done, which says nothing about this one.
		if e != nil && e.At < old.event.At {
			if done {
				w.outbox.Finish(webhook.Key(e))
			}
			return
		}
		delete(w.pending, key)
		delete(w.byEvent, id)
		w.outbox.Finish(id)
	}
	switch {
	case !done:
		p := &pendingEntry{key: key, event: e}
		w.pending[key], w.byEvent[webhook.Key(e)] = p, p
	case e != nil:
		w.outbox.Finish(webhook.Key(e))
	}
}

// mirror writes an entry for an event of this node.
func (w *Webhooks) mirror(e *webhook.Event) {
	if !w.bridge.Active() {
		return
	}
	w.mu.Lock()
	all, inRoom := w.used[mirrorScope{e.Target, ""}], w.used[mirrorScope{e.Target, e.Room}]
	if all.events >= maxMirrored || all.bytes+len(e.Body) > maxMirroredBytes || inRoom.events >= maxMirroredInRoom {
		w.mu.Unlock()
		return
	}
	key := w.run + strconv.Itoa(len(w.slots)+1)
	if len(w.free) > 0 {
		key, w.free = w.free[0], w.free[1:]
	}
	w.slots[webhook.Key(e)] = key
	w.count(e, 1)
	w.mu.Unlock()
	w.bridge.Put(key, encodeWebhook(e, e.Body), lifeOf(e))
}

// markDone marks the entry of a finished event as done, unless it has been marked or reused already.
func (w *Webhooks) markDone(e *webhook.Event) {
	id := webhook.Key(e)
	w.mu.Lock()
	p := w.byEvent[id]
	w.mu.Unlock()
	if p != nil {
		w.bridge.Put(p.key, encodeWebhook(e, nil), lifeOf(e))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if key, ok := w.slots[id]; ok {
		delete(w.slots, id)
		w.free = append(w.free, key)
		w.count(e, -1)
	}
}

// count adds n times an event to the usage. It must be called with mu held.
func (w *Webhooks) count(e *webhook.Event, n int) {
	for _, scope := range []mirrorScope{{e.Target, ""}, {e.Target, e.Room}} {
		u := w.used[scope]
		w.used[scope] = mirrorUsage{u.events + n, u.bytes + n*len(e.Body)}
		if u.events+n == 0 {
			delete(w.used, scope)
		}
	}
}

// lifeOf returns how long an event's entry has left.
func lifeOf(e *webhook.Event) time.Duration {
	return time.Until(time.Unix(0, e.At).Add(webhook.Lifetime))
}
