package metrics

import "maps"

// Key identifies one set of totals.
type Key struct {
	// Where is the point at which the packets were counted, one of the constants below.
	Where string
	// Peer is the node at the other end of a link. It is empty for other counters.
	Peer string
	// Kind is audio, video, or empty if unknown.
	Kind string
}

// Values of Key.Where.
const (
	Publication  = "publication"  // a track received from a client
	Fanout       = "track"        // a track on this node, before fan-out to its sinks
	Subscription = "subscription" // the tracks sent to a client
	Data         = "data"         // client data messages
	LinkSession  = "link"         // a link as a whole
	LinkIn       = "link_in"      // a track received from another node
	LinkOut      = "link_out"     // a track sent to another node
)

// Counts holds the cumulative counters of one Flow.
type Counts struct {
	Packets, Bytes uint64
	Lost           uint64 // packets that never arrived
	Repaired       uint64 // retransmissions sent or received
	Asked          uint64 // packets requested in NACKs from or to a client
	Keyframes      uint64 // keyframe requests
	Drops          map[string]uint64
}

// Flow holds the counters of a track, a client's subscriptions or a link.
type Flow struct {
	// Of identifies the flow. The ledger drops its reference to this value once the flow has ended.
	Of any
	Key
	Counts
}

// Ledger sums the counters of flows into totals that never decrease, even as flows start and end. Counts that a flow
// accumulates after the last call to Settle are lost when the flow ends. A Ledger is not safe for concurrent use.
type Ledger struct {
	generation uint64
	last       map[flowKey]*flowState
	totals     map[Key]*Counts
}

type flowKey struct {
	of  any
	key Key
}

type flowState struct {
	counts     Counts
	generation uint64
}

// Settle adds what the flows have counted since the previous call. It deletes the totals of peers that have left the
// cluster, which keeps the number of totals bounded.
func (l *Ledger) Settle(flows []Flow, member func(peer string) bool) {
	if l.last == nil {
		l.last, l.totals = make(map[flowKey]*flowState), make(map[Key]*Counts)
	}
	l.generation++
	for _, f := range flows {
		at := flowKey{f.Of, f.Key}
		s := l.last[at]
		if s == nil {
			s = new(flowState)
			l.last[at] = s
		}
		t := l.totals[f.Key]
		if t == nil {
			t = new(Counts)
			l.totals[f.Key] = t
		}
		s.counts, s.generation = t.add(f.Counts, s.counts), l.generation
	}
	for at, s := range l.last {
		if s.generation != l.generation {
			delete(l.last, at)
		}
	}
	for key := range l.totals {
		if key.Peer != "" && !member(key.Peer) {
			delete(l.totals, key)
		}
	}
}

func (l *Ledger) Totals() map[Key]Counts {
	out := make(map[Key]Counts, len(l.totals))
	for key, t := range l.totals {
		c := *t
		c.Drops = make(map[string]uint64, len(t.Drops))
		maps.Copy(c.Drops, t.Drops)
		out[key] = c
	}
	return out
}

// add adds the difference between now and before to c, and returns the value to pass as before in the next call. A
// lower packet count means that the flow has restarted. Other counters can decrease, for example when a packet counted
// as lost arrives late; for those, only growth beyond the previous maximum is added.
func (c *Counts) add(now, before Counts) Counts {
	if now.Packets < before.Packets {
		before = Counts{}
	}
	for _, n := range []struct{ total, now, before *uint64 }{
		{&c.Packets, &now.Packets, &before.Packets},
		{&c.Bytes, &now.Bytes, &before.Bytes},
		{&c.Lost, &now.Lost, &before.Lost},
		{&c.Repaired, &now.Repaired, &before.Repaired},
		{&c.Asked, &now.Asked, &before.Asked},
		{&c.Keyframes, &now.Keyframes, &before.Keyframes},
	} {
		*n.now = max(*n.now, *n.before)
		*n.total += *n.now - *n.before
	}
	for why, n := range now.Drops {
		if c.Drops == nil {
			c.Drops = make(map[string]uint64)
		}
		c.Drops[why] += max(n, before.Drops[why]) - before.Drops[why]
	}
	return now
}
