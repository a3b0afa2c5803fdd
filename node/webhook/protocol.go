package webhook

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"maille/node/util/rendezvous"
	meshpb "maille/proto/mesh"
)

// channelName is the link channel used by the outbox.
const channelName = "outbox"

// Each item in the channel's queue is one of these letters, followed by an event key if the message refers to an event.
const (
	askHello     = "a"
	sayHello     = "h"
	offerNew     = "n"
	offerMoved   = "m"
	sayStored    = "s"
	sayDone      = "d"
	sayForgotten = "f"
	saySynced    = "y"
)

// queueSynced queues a synced message. The item includes the round number to make it unique. Otherwise the channel
// would merge it with an earlier synced item, which is queued ahead of the latest offers.
func (o *outbox) queueSynced(peer string) { o.do.queue(peer, saySynced+strconv.Itoa(o.rounds)) }

// encode returns the message for a queued item, or nil if it has become unnecessary.
func (o *outbox) encode(to, item string, now time.Time) *meshpb.OutboxItem {
	kind, key := item[:1], item[1:]
	d, out := o.byKey[key], new(meshpb.OutboxItem)
	switch {
	case kind == askHello || kind == sayHello:
		out.Body = &meshpb.OutboxItem_Hello{Hello: &meshpb.OutboxHello{
			Run: o.run, Targets: o.configured, Ask: kind == askHello, Stopping: o.stopping,
			Deduplicates: true, // v1.4.0 repeats no events without it
		}}
	case kind == sayDone:
		out.Body = &meshpb.OutboxItem_Done{Done: key}
	case kind == sayForgotten:
		out.Body = &meshpb.OutboxItem_Forgotten{Forgotten: key}
	case kind == saySynced:
		out.Body = &meshpb.OutboxItem_Synced{Synced: true}
	case d == nil:
		return nil
	case kind == sayStored:
		passedOn := !d.queue.active && d.queue.best.name != to
		out.Body = &meshpb.OutboxItem_Stored{Stored: &meshpb.OutboxStored{Key: key, PassedOn: passedOn}}
	default:
		offer := &meshpb.OutboxOffer{Event: d.Event, Holders: d.holderNames(), InFlight: d.sending}
		if kind == offerMoved {
			offer.HoldMs = uint32(max(moveHold, d.heldUntil.Sub(now)).Milliseconds())
		}
		out.Body = &meshpb.OutboxItem_Offer{Offer: offer}
	}
	return out
}

// receive handles an item from another node.
func (o *outbox) receive(from string, item *meshpb.OutboxItem, now time.Time) {
	switch m := item.Body.(type) {
	case *meshpb.OutboxItem_Hello:
		o.receiveHello(from, m.Hello, now)
	case *meshpb.OutboxItem_Offer:
		o.receiveOffer(from, m.Offer, now)
	case *meshpb.OutboxItem_Stored:
		o.receiveStored(from, m.Stored, now)
	case *meshpb.OutboxItem_Done:
		o.finish(m.Done, from, now)
		o.confirm(m.Done, from)
		o.do.queue(from, sayForgotten+m.Done)
	case *meshpb.OutboxItem_Forgotten:
		o.confirm(m.Forgotten, from)
	case *meshpb.OutboxItem_Synced:
		delete(o.syncing, from)
	}
}

func (o *outbox) receiveHello(from string, m *meshpb.OutboxHello, now time.Time) {
	if m.Ask {
		o.do.queue(from, sayHello)
	}
	if p := o.peers[from]; p != nil && p.run == m.Run {
		p.asked = p.asked && m.Ask
		if m.Stopping {
			p.stoppedAt = now
		}
		return
	}
	o.links++
	o.peers[from] = &peer{name: from, hash: rendezvous.Hash(from), run: m.Run, targets: m.Targets, link: o.links, since: now, unsynced: true}
	if m.Stopping {
		o.peers[from].stoppedAt = now
	}
	delete(o.witness.lostAt, from)
	o.syncing[from], o.stale = now.Add(syncTimeout), true
	maps.DeleteFunc(o.vanished, func(p *peer, _ time.Time) bool { return p.name == from })
	for key, owed := range o.markers {
		if slices.Contains(owed, from) {
			o.do.queue(from, sayDone+key)
		}
	}
}

func (o *outbox) receiveOffer(from string, m *meshpb.OutboxOffer, now time.Time) {
	e := m.Event
	if e == nil || !o.serves(e) {
		return
	}
	key, kind, p := Key(e), offerNew, o.peers[from]
	if m.HoldMs > 0 {
		kind, o.syncing[from] = offerMoved, now.Add(syncTimeout)
	}
	d := o.byKey[key]
	if d == nil && !o.isFinished(key) && (o.overflows(e) || kind == offerNew && o.full(e)) {
		o.do.drop(full, errFull)
		o.remember(key)
	}
	if d == nil && o.isFinished(key) {
		o.do.queue(from, sayDone+key)
		return
	}
	if d == nil {
		until := now.Add(min(time.Duration(m.HoldMs)*time.Millisecond, RestartHold))
		if p != nil { // the room's previous sender may not be linked to this node yet
			until = later(until, p.since.Add(moveHold))
		}
		d = o.insert(e, until, now)
	}
	known := len(d.holders)
	for _, name := range m.Holders {
		if name != o.self {
			d.holderNamed(name)
		}
	}
	if h := d.holderNamed(from); p != nil {
		h.run = p.run
	}
	if m.InFlight && !d.sending {
		d.hold(now.Add(attemptTimeout))
	}
	if !d.queue.active { // otherwise two nodes have the event, and one is the sender
		o.place(d, kind)
	}
	if len(d.holders) != known {
		o.saveEvent(d)
	}
	d.queue.schedule()
	o.do.queue(from, sayStored+key)
}

func (o *outbox) receiveStored(from string, m *meshpb.OutboxStored, now time.Time) {
	d, p := o.byKey[m.Key], o.peers[from]
	if d == nil || p == nil {
		return
	}
	d.holderNamed(from).run, d.copyDeadline = p.run, time.Time{}
	// The peer passed the event on to a higher-ranked node that has no link to this one, so let that node try first. Do
	// not wait if the link has only just closed: the node has then probably failed, and the peer is about to notice.
	if q := d.queue; m.PassedOn && q.active && !q.heldUntil.After(now) {
		d.heldUntil = later(d.heldUntil, now.Add(attemptTimeout))
	}
	d.reschedule()
}

// askPeers announces the shutdown and requests a hello from every peer. A peer's reply confirms that it has handled all
// earlier messages.
func (o *outbox) askPeers() {
	o.stopping = true
	for _, p := range o.peers {
		p.asked = true
		o.do.queue(p.name, askHello)
	}
}

func (o *outbox) allAnswered() bool {
	for _, p := range o.peers {
		if p.asked {
			return false
		}
	}
	return true
}
