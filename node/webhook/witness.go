package webhook

import (
	"maps"
	"slices"
	"strings"
	"time"

	"maille/proto/livekit"
)

const (
	// witnessTimeout is how long a node keeps another node's event. By then the event has a copy, and has been delivered
	// unless the target is down: the longest holds and one attempt add up to 23 s.
	witnessTimeout = 30 * time.Second
	// maxWitnessed limits those events to 800 per second. Further ones are not kept, which matters only if their producer
	// fails.
	maxWitnessed = 24_000
)

// witnessed is an event that its producer may not have delivered or copied yet.
type witnessed struct {
	*livekit.WebhookEvent
	producer string
	at       time.Time
}

// witness keeps the recent events of other nodes, and decides when to repeat them. A repeat has the ID of the original,
// so the room's sender normally drops one of the two. It is not safe for concurrent use.
type witness struct {
	bySubject map[string][]witnessed // oldest first
	count     int
	sweptAt   time.Time
	lostAt    map[string]time.Time // when the link to a node closed
}

func newWitness() *witness {
	return &witness{bySubject: make(map[string][]witnessed), lostAt: make(map[string]time.Time)}
}

// repeatable reports whether several nodes can produce an event with the given name.
func repeatable(name string) bool {
	kind, _, _ := strings.Cut(name, "_")
	return kind == "room" || kind == "participant" || kind == "track"
}

// subjectOf identifies the session or the room whose state an event changes.
func subjectOf(e *livekit.WebhookEvent) string {
	return e.GetParticipant().GetSid() + " " + e.GetRoom().GetName()
}

// add keeps an event. If its producer has just been lost, it returns the events to repeat.
func (w *witness) add(e *livekit.WebhookEvent, producer string, now time.Time) []*livekit.WebhookEvent {
	w.sweep(now)
	if now.Sub(w.lostAt[producer]) < witnessTimeout {
		return append(w.take(e, now), e)
	}
	if subject := subjectOf(e); w.count < maxWitnessed {
		w.bySubject[subject] = append(w.bySubject[subject], witnessed{e, producer, now})
		w.count++
	}
	return nil
}

// take removes and returns the events that must arrive before e.
func (w *witness) take(e *livekit.WebhookEvent, now time.Time) []*livekit.WebhookEvent {
	subject := subjectOf(e)
	list := w.bySubject[subject]
	w.replace(subject, nil)
	return unexpired(list, now)
}

// takeFrom removes and returns the events of a node, and those that must arrive before them.
func (w *witness) takeFrom(producer string, now time.Time) []*livekit.WebhookEvent {
	var out []witnessed
	for subject, list := range w.bySubject {
		for i, e := range slices.Backward(list) {
			if e.producer == producer {
				out = append(out, list[:i+1]...)
				w.replace(subject, list[i+1:])
				break
			}
		}
	}
	slices.SortStableFunc(out, func(a, b witnessed) int { return a.at.Compare(b.at) })
	return unexpired(out, now)
}

func unexpired(list []witnessed, now time.Time) (out []*livekit.WebhookEvent) {
	for _, e := range list {
		if now.Sub(e.at) < witnessTimeout {
			out = append(out, e.WebhookEvent)
		}
	}
	return out
}

func (w *witness) drop(matches func(witnessed) bool) {
	for subject, list := range w.bySubject {
		w.replace(subject, slices.DeleteFunc(list, matches))
	}
}

func (w *witness) replace(subject string, list []witnessed) {
	w.count += len(list) - len(w.bySubject[subject])
	if w.bySubject[subject] = list; len(list) == 0 {
		delete(w.bySubject, subject)
	}
}

// sweep removes the expired events, at most once a second.
func (w *witness) sweep(now time.Time) {
	if now.Sub(w.sweptAt) >= time.Second {
		w.sweptAt = now
		w.drop(func(e witnessed) bool { return now.Sub(e.at) >= witnessTimeout })
		maps.DeleteFunc(w.lostAt, func(_ string, at time.Time) bool { return now.Sub(at) >= witnessTimeout })
	}
}

// admit returns the events to produce, in order, when this node publishes or witnesses one.
func (o *outbox) admit(in incoming, now time.Time) []*livekit.WebhookEvent {
	if in.witnessed && in.producer != o.self {
		o.repeats = append(o.repeats, o.witness.add(in.WebhookEvent, in.producer, now)...)
	} else {
		o.repeats = append(append(o.repeats, o.witness.take(in.WebhookEvent, now)...), in.WebhookEvent)
	}
	return o.takeRepeats()
}

func (o *outbox) takeRepeats() (out []*livekit.WebhookEvent) {
	out, o.repeats = o.repeats, nil
	return out
}

// peerLost repeats a peer's events, except those that it handed over in a clean shutdown.
func (o *outbox) peerLost(p *peer, now time.Time) {
	o.witness.lostAt[p.name] = now // even after a clean shutdown: a Raft leader can still commit rooms once its outbox has closed
	o.witness.drop(func(e witnessed) bool { return e.producer == p.name && !e.at.After(p.stoppedAt) })
	o.repeats = append(o.repeats, o.witness.takeFrom(p.name, now)...)
	o.do.repeat()
}

// deliveryID is the same for an event and its repeats.
func deliveryID(e *Event) string { return e.Target + e.Id + e.Room }

// isRepeat reports whether an event with the same ID has recently finished.
func (o *outbox) isRepeat(e *Event) bool { return repeatable(e.Name) && o.isFinished(deliveryID(e)) }

// skip finishes a delivery that the scheduler has started, without an attempt.
func (o *outbox) skip(d *delivery, now time.Time) {
	d.release(now)
	o.finish(d.key, "", now)
}
