package webhook

import (
	"maps"
	"slices"
	"time"

	"maille/node/util/rendezvous"
	"maille/proto/livekit"
)

const (
	// copyTimeout is how long the first delivery attempt waits for another node to store a copy of the event.
	copyTimeout = 500 * time.Millisecond
	// moveHold is how long a new sender delays an event that was handed over to it, so that earlier events and done
	// messages from other holders can arrive first.
	moveHold = time.Second
	// vanishHold is how long a room's events are delayed after the link to the room's sender has closed, because the
	// other holders notice the failure at different times.
	vanishHold = 3 * time.Second
	// RestartHold is how long a restarted node delays the events that it loaded from disk, so that it can first learn
	// which of them other nodes have delivered in the meantime.
	RestartHold = 10 * time.Second
	// syncTimeout is how long a node pauses delivery while a peer connects or hands over events, measured from the
	// peer's last hello or handover message. The peer normally ends the pause earlier with a synced message.
	syncTimeout = time.Second
	// Lifetime is how long an event or its done marker is kept after the event occurred. It is slightly longer than the
	// retry window, so that the sender gives up before the event expires.
	Lifetime = retryWindow + time.Minute
	// sweepInterval is how often expired events and markers are removed.
	sweepInterval = time.Minute
	// maxRecent limits the size of each generation of outbox.recent. It is large enough to cover the few seconds that
	// an offer can be in transit, even while a backlog drains.
	maxRecent = 200_000
)

// peer is a connected node that has sent its hello message. A new peer value is created for each link.
type peer struct {
	name     string
	hash     uint64
	run      int64
	targets  []string
	link     uint64 // sequence number of the link, starting at 1
	since    time.Time
	unsynced bool // this node owes the peer a synced message
	asked    bool // this node is waiting for a hello from the peer

	stoppedAt time.Time // when the peer announced its shutdown, or zero
}

func (p *peer) serves(q *queue) bool { return q.to.perEgress || slices.Contains(p.targets, q.target) }

// holder is another node that may have an event.
type holder struct {
	name    string
	run     int64  // start time of the holder process known to have the event, or 0
	offered uint64 // the link on which the event was last offered, or 0
}

// holderNamed returns d's holder with the given name, adding it if necessary.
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

// effects is the interface through which an outbox performs side effects. Its methods must not block or call back into
// the outbox.
type effects interface {
	// queue schedules a message to a peer. outbox.encode later turns the item into the message.
	queue(peer, item string)
	// save stores a record, or deletes it if value is nil.
	save(key string, value []byte)
	// repeat signals that outbox.takeRepeats may return events.
	repeat()
	drop(reason string, err error)
}

// outbox implements the delivery protocol on one node. It is not safe for concurrent use.
type outbox struct {
	*scheduler
	do         effects
	self       string
	hash       uint64
	run        int64
	configured []string // target IDs
	lastAt     int64    // highest Event.At seen
	clock      clock
	stopping   bool

	witness *witness
	repeats []*livekit.WebhookEvent // to be produced before any later event

	peers    map[string]*peer
	links    uint64               // last value assigned to peer.link
	vanished map[*peer]time.Time  // disconnected peers, and when the hold on their rooms ends
	syncing  map[string]time.Time // when the pause for each syncing peer times out
	stale    bool                 // peers have changed since the last rebalance
	rounds   int                  // number of endRound calls so far

	// markers maps the key of each finished event to the holders that have not yet confirmed deleting it.
	markers map[string][]string
	// recent holds the keys of recently finished events in two generations, so that late offers from previously unknown
	// holders are recognized as duplicates. It also holds their values of deliveryID.
	recent  [2]map[string]bool
	sweptAt time.Time
}

func newOutbox(self string, targets []string, do effects, now time.Time) *outbox {
	return &outbox{
		scheduler: newScheduler(targets), do: do, self: self, hash: rendezvous.Hash(self), run: now.UnixNano(), configured: targets,
		peers: make(map[string]*peer), vanished: make(map[*peer]time.Time), syncing: make(map[string]time.Time),
		markers: make(map[string][]string), recent: [2]map[string]bool{{}, {}}, sweptAt: now,
		clock: clock{now.UnixNano(), now}, witness: newWitness(),
	}
}

// stamp returns the timestamp (Event.At) for a new event.
func (o *outbox) stamp(now time.Time) int64 {
	o.lastAt = max(o.lastAt+1, o.clock.read(now))
	return o.lastAt
}

// produce adds an event that this node generated.
func (o *outbox) produce(e *Event, now time.Time) {
	if o.isRepeat(e) || !o.serves(e) { // a reload may just have removed the target
		return
	}
	if o.full(e) {
		o.do.drop(full, errFull)
		return
	}
	d := o.insert(e, time.Time{}, now)
	if o.place(d, offerNew) {
		d.copyDeadline = now.Add(copyTimeout)
	}
	o.saveEvent(d)
	d.queue.schedule()
}

// adopt adds an event that was produced earlier, and delays its delivery by RestartHold.
func (o *outbox) adopt(e *Event, now time.Time) {
	key := Key(e)
	d, until := o.byKey[key], now.Add(RestartHold)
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

// hold delays the next attempt for d, which also delays the later events of its room.
func (d *delivery) hold(until time.Time) {
	d.heldUntil = later(d.heldUntil, until)
	d.reschedule()
}

// reschedule updates d's place in the schedule. It must be called whenever d.readyAt changes.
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

// place ensures that an event is held by at least two nodes, one of which is the sender. It reports whether it offered
// the event to a peer.
func (o *outbox) place(d *delivery, kind string) bool {
	to := d.queue.best
	if d.queue.active {
		for _, h := range d.holders {
			if p := o.peers[h.name]; p != nil && p.serves(d.queue) {
				if h.run == p.run || h.offered == p.link {
					return false
				}
				to = p // prefer a former holder, to keep the holder list short
			}
		}
	}
	if to == nil {
		return false
	}
	h := d.holderNamed(to.name)
	// If an attempt is in flight, repeat the offer so that the new sender learns about the attempt.
	if (h.run == to.run || h.offered == to.link) && !d.sending {
		return false
	}
	h.offered = to.link
	to.unsynced = to.unsynced || kind == offerMoved
	o.do.queue(to.name, kind+d.key)
	return true
}

// rebalance reassigns senders and copies for all events after the set of peers has changed.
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
	o.endRound()
}

// endRound lets the peers that were offered events resume their deliveries.
func (o *outbox) endRound() {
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
		o.peerLost(p, now)
	}
}

// linkUp starts the handshake with a node. The node becomes a peer only after it has sent a hello on the new link.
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

// awaitsHello reports whether a newly connected node has not sent its hello yet. Rebalancing before it does would
// spread events to nodes that would be senders only briefly.
func (o *outbox) awaitsHello() bool {
	for name := range o.syncing {
		if o.peers[name] == nil {
			return true
		}
	}
	return false
}

// finish marks an event as done and notifies all of its holders except source. This node does not have to hold the
// event.
func (o *outbox) finish(key, source string, now time.Time) {
	d := o.byKey[key]
	if d == nil {
		o.remember(key)
		return
	}
	o.remove(d, now)
	o.announce(d, source)
}

// announce stores a done marker for a removed event, and notifies all of its holders except source.
func (o *outbox) announce(d *delivery, source string) {
	o.remember(d.key)
	o.remember(deliveryID(d.Event))
	owed := slices.DeleteFunc(d.holderNames(), func(name string) bool { return name == source })
	o.setMarker(d.key, owed)
	for _, name := range owed {
		if o.peers[name] != nil {
			o.do.queue(name, sayDone+d.key)
		}
	}
}

// confirm records that a holder has deleted a finished event.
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

// sweep removes expired events and markers. It returns when to call it again; zero means never. Each holder expires
// events independently, but only the sender counts them as dropped.
func (o *outbox) sweep(now time.Time) (nextAt time.Time) {
	if now.Sub(o.sweptAt) >= sweepInterval {
		o.sweptAt, o.recent = now, [2]map[string]bool{{}, o.recent[0]}
		o.witness.sweep(now)
		oldest := timeKey(now.Add(-Lifetime).UnixNano())
		for _, q := range o.queues {
			for len(q.waiting) > 0 && q.waiting[0].key < oldest {
				d := q.waiting[0]
				if q.active {
					o.do.drop(expired, errExpired)
				}
				o.remove(d, now)
				o.do.save(d.key, nil)
			}
		}
		for key := range o.markers {
			if key < oldest {
				o.setMarker(key, nil)
			}
		}
	}
	if len(o.byKey)+len(o.markers)+len(o.recent[0])+len(o.recent[1])+o.witness.count == 0 {
		return time.Time{}
	}
	return o.sweptAt.Add(sweepInterval)
}
