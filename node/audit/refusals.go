package audit

import (
	"sync"
	"time"

	"maille/relay/leaky"
)

// Anyone who can reach a node can cause a refusal, so refusals are rate-limited. The rates are in lines per second.
const (
	// refusalRate and refusalBurst apply to each event type. A flood then writes about 25 MB a day.
	refusalRate  = 1
	refusalBurst = 300
	// sourceRate and sourceBurst apply to each network and API key, so that one flood does not hide other refusals.
	sourceRate  = 0.1
	sourceBurst = 30
	// sourceLimit is the number of sources that are tracked.
	sourceLimit = 4096
	// summaryInterval is how often the number of omitted refusals is logged.
	summaryInterval = 10 * time.Second
)

// refusals decides which refusals get a line of their own, and counts the others.
type refusals struct {
	events, sources leaky.Keyed
	due             chan struct{} // signals that omitted is not empty

	mu      sync.Mutex        // guards omitted
	omitted map[string]uint64 // by event type
}

func newRefusals() *refusals {
	return &refusals{
		events:  leaky.Keyed{Rate: refusalRate, Burst: refusalBurst, MaxKeys: sourceLimit},
		sources: leaky.Keyed{Rate: sourceRate, Burst: sourceBurst, MaxKeys: sourceLimit},
		due:     make(chan struct{}, 1),
		omitted: make(map[string]uint64),
	}
}

func (r *refusals) allow(e Entry, now time.Time) bool {
	return r.sources.Take(e.Event+" "+mask(e.Address, false)+" "+e.Key, now) && r.events.Take(e.Event, now)
}

func (r *refusals) omit(event string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.omitted[event]++
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// summary returns one entry for each event type with omitted refusals, and resets the counts.
func (r *refusals) summary(now time.Time) (out []Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for event, n := range r.omitted {
		out = append(out, Entry{Time: now.UTC(), Event: event, Omitted: n})
	}
	clear(r.omitted)
	return out
}

// WriteRefusal is like Write, but only counts the entry if refusals are too frequent or the disk is falling behind.
func (l *Log) WriteRefusal(e Entry) {
	switch {
	case l == nil:
	case len(l.queue) < maxBatch && l.refusals.allow(e, l.cfg.Now()):
		l.Write(e)
	default:
		l.refusals.omit(e.Event)
	}
}
