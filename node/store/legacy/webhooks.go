package legacy

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/node/webhook"
)

const (
	// takeoverDelay is how long a node must be down before its events are taken over. It matches the format 1 releases.
	takeoverDelay = 10 * time.Second
	// takeoverInterval is how often this node checks for events to take over.
	takeoverInterval = time.Second
	// Format 1 limits on one node's events, per target. Events beyond these limits are kept only in the outbox.
	maxMirrored       = 10_000
	maxMirroredBytes  = 8 << 20
	maxMirroredInRoom = 1000
)

// Webhooks keeps the format 1 webhook entries in sync with the outbox for as long as the Bridge is Active:
//
//   - Each of this node's events is mirrored as an entry. Nodes before v0.3.0 can then queue their own events
//     behind it and take over its delivery, and this node can find it after a rollback.
//   - Entries left by failed nodes, or by this node before a restart, are moved into the outbox.
//   - When an event is completed in the outbox, its entry is marked as done, and vice versa.
type Webhooks struct {
	bridge *Bridge
	outbox *webhook.Service
	run    string
	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex               // guards the fields below
	pending map[string]*pendingEntry // by entry key
	byEvent map[string]*pendingEntry // by webhook.Key
	slots   map[string]string        // entry keys used by this process, by webhook.Key
	free    []string                 // entry keys for reuse, oldest first
	used    map[mirrorScope]mirrorUsage
}

type pendingEntry struct {
	key     string
	event   *webhook.Event
	adopted bool
}

// mirrorScope identifies the events for one target and room, or for the whole target if room is empty.
type mirrorScope struct{ target, room string }

type mirrorUsage struct{ events, bytes int }

// NewWebhooks connects a Bridge to an outbox. Call it before either is started, and close the Bridge last.
func NewWebhooks(b *Bridge, outbox *webhook.Service) *Webhooks {
	w := &Webhooks{
		bridge: b, outbox: outbox, run: webhookRun(b.cfg.Cluster.Self(), time.Now()),
		pending: make(map[string]*pendingEntry), byEvent: make(map[string]*pendingEntry), slots: make(map[string]string),
		used: make(map[mirrorScope]mirrorUsage),
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	if !b.Active() {
		return w
	}
	outbox.Observe(w.mirror, w.markDone)
	b.Watch(localPrefix, w.changed)
	// At import time, adopt only the events of failed nodes. Running nodes already have theirs in their own outboxes.
	b.BeforeImport(func() { w.adopt(func(node string) bool { return !b.cfg.Cluster.Health(node).Alive() }) })
	for _, e := range b.List(localPrefix) {
		w.changed(e.Key)
	}
	w.adopt(func(string) bool { return false })
	return w
}

// Start starts the goroutine that takes over the events of failed nodes.
func (w *Webhooks) Start() { w.bridge.cfg.Faults.Loop(w.ctx, &w.wg, "webhook takeover", w.takeOver) }

// Close stops taking over the events of failed nodes. Mirroring continues while the outbox closes.
func (w *Webhooks) Close() error {
	w.cancel()
	w.wg.Wait()
	return nil
}

func (w *Webhooks) takeOver() {
	tick := time.NewTicker(takeoverInterval)
	defer tick.Stop()
	for c := w.bridge.cfg.Cluster; w.bridge.Active(); {
		select {
		case <-w.ctx.Done():
			return
		case <-tick.C:
		}
		// An adopted entry stays pending until it is delivered, so with Cluster.Inherits every node would adopt it in
		// turn while the backend is down.
		w.adopt(func(node string) bool {
			failed := c.Health(node).DownFor(takeoverDelay, time.Now())
			return failed && c.Designated(cluster.Chore{Delay: takeoverDelay})
		})
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.pending)
	clear(w.byEvent)
}

// adopt moves entries into the outbox: those that this node wrote before a restart, and those of each other node for
// which failed returns true.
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

// changed handles a change to an entry, made by any node. It reads the entry with mu held, so that the later of two
// changes wins.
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
		// Keys are reused, so a node that was partitioned may mark an earlier event under this key as done. That does
		// not affect the current event.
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

// mirror writes a format 1 entry for one of this node's events.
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

// count adds an event to the usage totals if n is 1, and subtracts it if n is -1. It must be called with mu held.
func (w *Webhooks) count(e *webhook.Event, n int) {
	for _, scope := range []mirrorScope{{e.Target, ""}, {e.Target, e.Room}} {
		u := w.used[scope]
		w.used[scope] = mirrorUsage{u.events + n, u.bytes + n*len(e.Body)}
		if u.events+n == 0 {
			delete(w.used, scope)
		}
	}
}

// lifeOf returns the remaining lifetime of an event's entry.
func lifeOf(e *webhook.Event) time.Duration {
	return time.Until(time.Unix(0, e.At).Add(webhook.Lifetime))
}
