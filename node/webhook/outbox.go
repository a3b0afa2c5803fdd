package webhook

import (
	"maps"
	"slices"
	"time"
)

const (
	// copyTimeout is how long the first attempt waits for another node to have the event.
	copyTimeout = 500 * time.Millisecond
	// moveHold is how long an event waits at a new sender, so that earlier events and done marks from other holders
	// arrive first.
	moveHold = time.Second
	// vanishHold is how long a room waits after the link to its sender has closed. Other holders notice at different times.
	vanishHold = 3 * time.Second
	// RestartHold is how long an event from a node's previous run waits, so that the node first learns from the others
	// which events they have delivered in the meantime.
	RestartHold = 10 * time.Second
	// syncTimeout is how long a node stops sending for a peer that has just connected or is handing over events, counted
	// from the peer's last message of that kind. The peer normally ends the pause itself.
	syncTimeout = time.Second
	// Lifetime is how long after it occurred an event or its done marker is kept. It is slightly longer than the retry
	// window, so that the sender gives up first.
	Lifetime = retryWindow + time.Minute
	// sweepInterval is how often expired events and markers are removed.
	sweepInterval = time.Minute
	// maxRecent limits each generation of outbox.recent. It covers the seconds for which an offer can be under way,
	// even while a backlog drains.
	maxRecent = 100_000
)

// peer is a linked node that has said hello. Each link has its own peer value.
type peer struct {
	name     string
	hash     uint64
	run      int64
	targets  []string
	link     uint64 // numbers the peers of this outbox, from 1
	since    time.Time
	unsynced bool // this node owes the peer a synced message
	asked    bool // this node is waiting for a hello from the peer
}

func (p *peer) serves(q *queue) bool { return q.to.perEgress || slices.Contains(p.targets, q.target) }

// holder is another node that may have an event.
type holder struct {
	name    string
	run     int64  // the run that is known to have the event, or 0
	offered uint64 // the link on which the event was last offered, or 0
}

// holderNamed returns d's holder of that name, which it adds if necessary.
func (d *delivery) holderNamed(name string) *holder {
	i := slices.IndexFunc(d.holders, func(h holder) bool { return h.name == name })
	if i < 0 {
		i, d.holders = len(d.holders), append(d.holders, holder{name: name})
	}
	return &d.holders[i]
}

func (d *delivery) holderNames() (names []string) {
	for _, h := range d.holders {
		names = append(names, h.name)
	}
	return names
}

// effects is what an outbox acts through. Its methods must not block or call the outbox.
type effects interface {
	// queue queues an item for a peer; see outbox.encode.
	queue(peer, item string)
	// save stores a record, or deletes it if value is nil.
	save(key string, value []byte)
	// finished reports that an event which this node held needs no further attempt.
	finished(e *Event)
	drop(reason string, err error)
}

// outbox is one node's part of the protocol. It is not safe for concurrent use.
type outbox struct {
	*scheduler
	do         effects
	self       string
	hash       uint64
	run        int64
	configured []string // target IDs
	lastAt     int64    // highest Event.At seen

	peers    map[string]*peer
	links    uint64               // see peer.link
	vanished map[*peer]time.Time  // until when their rooms are held
	syncing  map[string]time.Time // by peer; see syncTimeout
	stale    bool                 // peers have changed since the last rebalance
	rounds   int                  // calls of rebalance

	// markers lists, by key, the holders that have yet to confirm that they have forgotten a finished event.
	markers map[string][]string
	// recent has the keys of finished events in two generations, for offers from holders that this node did not know.
	recent  [2]map[string]bool
	sweptAt time.Time
}

func newOutbox(self string, targets []string, do effects, now time.Time) *outbox {
	return &outbox{
		scheduler: newScheduler(targets), do: do, self: self, hash: hashName(self), run: now.UnixNano(), configured: targets,
		peers: make(map[string]*peer), vanished: make(map[*peer]time.Time), syncing: make(map[string]time.Time),
		markers: make(map[string][]string), recent: [2]map[string]bool{{}, {}}, sweptAt: now,
	}
}

// stamp returns Event.At for a new event.
func (o *outbox) stamp(now time.Time) int64 {
	o.lastAt = max(o.lastAt+1, now.UnixNano())
	return o.lastAt
}

// produce adds an event of this node.
func (o *outbox) produce(e *Event, now time.Time) {
	if o.full(e) {
		o.do.drop(full, errFull)
		o.do.finished(e)
		return
	}
	d := o.insert(e, time.Time{}, now)
	if o.place(d, offerNew) {
		d.copyDeadline = now.Add(copyTimeout)
	}
	o.saveEvent(d)
	d.queue.schedule()
}

// adopt adds an event that was produced earlier, and holds it back for a while.
func (o *outbox) adopt(e *Event, hold time.Duration, now time.Time) {
	key := Key(e)
	d, until := o.byKey[key], now.Add(max(hold, moveHold))
	if d == nil {
		if o.isFinished(key) || !o.serves(e) {
			return
		}
		if o.overflows(e) {
			o.do.drop(full, errFull)
			return
		}
		d = o.insert(e, until, now)
	}
	d.hold(until)
	o.place(d, offerMoved)
	o.saveEvent(d)
}

func (o *outbox) insert(e *Event, heldUntil, now time.Time) *delivery {
	o.lastAt = max(o.lastAt, e.At)
	d := o.add(e, heldUntil, now)
	if len(d.queue.waiting) == 1 {
		o.rank(d.queue)
	}
	return d
}

// hold delays the next attempt, and thereby the later events of the room.
func (d *delivery) hold(until time.Time) {
	d.heldUntil = later(d.heldUntil, until)
	d.reschedule()
}

// reschedule must be called when readyAt has changed.
func (d *delivery) reschedule() {
	if d.overtaken {
		d.queue.scheduleOvertaken(d)
	}
	d.queue.schedule()
}

// rank determines a queue's sender.
func (o *outbox) rank(q *queue) {
	q.best = o.bestPeer(q)
	for p, until := range o.vanished {
		if o.outranks(p, q) {
			q.heldUntil = later(q.heldUntil, until)
		}
	}
	o.setActive(q, !o.outranks(q.best, q))
}

// place makes sure that the sender has an event and that two nodes do. It reports whether it has made an offer.
func (o *outbox) place(d *delivery, kind string) bool {
	to := d.queue.best
	if d.queue.active {
		for _, h := range d.holders {
			if p := o.peers[h.name]; p != nil && p.serves(d.queue) {
				if h.run == p.run || h.offered == p.link {
					return false
				}
				to = p // a former holder, so that the list of holders stays short
			}
		}
	}
	if to == nil {
		return false
	}
	h := d.holderNamed(to.name)
	// A new sender must also learn of an attempt that is in flight.
	if (h.run == to.run || h.offered == to.link) && !d.sending {
		return false
	}
	h.offered = to.link
	to.unsynced = to.unsynced || kind == offerMoved
	o.do.queue(to.name, kind+d.key)
	return true
}

// rebalance applies a change of peers to all events.
func (o *outbox) rebalance(now time.Time) {
	o.stale = false
	maps.DeleteFunc(o.vanished, func(_ *peer, until time.Time) bool { return !until.After(now) })
	for _, q := range o.queues {
		o.rank(q)
		for _, d := range q.waiting {
			known := len(d.holders)
			if o.place(d, offerMoved); len(d.holders) != known {
				o.saveEvent(d)
			}
		}
	}
	o.rounds++
	for _, p := range o.peers {
		if p.unsynced {
			p.unsynced = false
			o.queueSynced(p.name)
		}
	}
}

// linkDown removes a peer.
func (o *outbox) linkDown(name string, now time.Time) {
	delete(o.syncing, name)
	if p := o.peers[name]; p != nil {
		delete(o.peers, name)
		o.vanished[p], o.stale = now.Add(vanishHold), true
	}
}

// linkUp starts the exchange with a node, which is a peer only once it has said hello on the new link.
func (o *outbox) linkUp(name string, now time.Time) {
	o.linkDown(name, now)
	o.syncing[name] = now.Add(syncTimeout)
	o.do.queue(name, askHello)
}

// pausedUntil returns when to check again whether sending may continue. It is zero if no peer is handing over events.
func (o *outbox) pausedUntil(now time.Time) (until time.Time) {
	maps.DeleteFunc(o.syncing, func(_ string, deadline time.Time) bool { return !deadline.After(now) })
	for _, deadline := range o.syncing {
		until = earlier(until, deadline)
	}
	return until
}

// awaitsHello reports whether a node that has just connected may yet become a peer. Rebalancing before that would spread
// events to nodes that are senders only for a moment.
func (o *outbox) awaitsHello() bool {
	for name := range o.syncing {
		if o.peers[name] == nil {
			return true
		}
	}
	return false
}

// finish ends an event, which this node need not have, and notifies its holders except for source.
func (o *outbox) finish(key, source string, now time.Time) {
	d := o.byKey[key]
	if d == nil {
		o.remember(key)
		return
	}
	o.remove(d, now)
	o.announce(d, source)
}

// announce replaces an event that was removed with a marker, and notifies its holders except for source.
func (o *outbox) announce(d *delivery, source string) {
	o.remember(d.key)
	o.do.finished(d.Event)
	owed := slices.DeleteFunc(d.holderNames(), func(name string) bool { return name == source })
	o.setMarker(d.key, owed)
	for _, name := range owed {
		if o.peers[name] != nil {
			o.do.queue(name, sayDone+d.key)
		}
	}
}

// confirm records that a holder has forgotten a finished event.
func (o *outbox) confirm(key, name string) {
	if owed := o.markers[key]; slices.Contains(owed, name) {
		o.setMarker(key, slices.DeleteFunc(owed, func(n string) bool { return n == name }))
	}
}

func (o *outbox) remember(key string) {
	if len(o.recent[0]) >= maxRecent {
		o.recent = [2]map[string]bool{{}, o.recent[0]}
	}
	o.recent[0][key] = true
}

func (o *outbox) isFinished(key string) bool {
	return o.recent[0][key] || o.recent[1][key] || o.markers[key] != nil
}

// sweep removes what has expired, and returns when to call it again; zero means never. Each holder expires events by
// itself, and only the sender counts them.
func (o *outbox) sweep(now time.Time) (nextAt time.Time) {
	if now.Sub(o.sweptAt) >= sweepInterval {
		o.sweptAt, o.recent = now, [2]map[string]bool{{}, o.recent[0]}
		oldest := timeKey(now.Add(-Lifetime).UnixNano())
		for _, q := range o.queues {
			for len(q.waiting) > 0 && q.waiting[0].key < oldest {
				d := q.waiting[0]
				if q.active {
					o.do.drop(expired, errExpired)
				}
				o.remove(d, now)
				o.do.save(d.key, nil)
				o.do.finished(d.Event)
			}
		}
		for key := range o.markers {
			if key < oldest {
				o.setMarker(key, nil)
			}
		}
	}
	if len(o.byKey)+len(o.markers)+len(o.recent[0])+len(o.recent[1]) == 0 {
		return time.Time{}
	}
	return o.sweptAt.Add(sweepInterval)
}
