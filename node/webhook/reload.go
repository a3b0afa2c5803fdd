package webhook

import (
	"slices"
	"time"

	"maille/node/config"
)

func (s *Service) reload(c config.Config) {
	r, discarded := routesOf(c), 0
	s.update(func(now time.Time) {
		s.routes.Store(r)
		discarded = s.outbox.setTargets(r.targetIDs(), now)
	})
	if discarded > 0 {
		s.log.Warn("discarded the pending webhooks of URLs that are no longer configured", "events", discarded)
	}
}

// setTargets replaces the configured targets, and returns how many events it discarded with the removed ones. Nodes that
// still have such a target deliver their own copies.
func (o *outbox) setTargets(ids []string, now time.Time) (discarded int) {
	if slices.Equal(ids, o.configured) {
		return 0
	}
	for key, q := range o.queues {
		if q.to.perEgress || slices.Contains(ids, q.target) {
			continue
		}
		for ; len(q.waiting) > 0; discarded++ {
			d := q.waiting[0]
			o.remove(d, now)
			o.do.save(d.key, nil)
		}
		delete(o.queues, key) // even with an attempt in flight
	}
	for _, id := range o.configured {
		if !slices.Contains(ids, id) {
			delete(o.targets, id)
		}
	}
	for _, id := range ids {
		if o.targets[id] == nil {
			o.targets[id] = newTarget(false)
		}
	}
	// Peers read a node's targets only from the first hello of a run. To them, this looks like a restart.
	o.configured, o.share, o.run, o.stale = ids, shareOf(len(ids)), o.run+1, true
	for _, p := range o.peers {
		p.unsynced = true
		o.do.queue(p.name, sayHello)
	}
	for name := range o.syncing { // these may have read the previous hello without having answered it
		o.do.queue(name, sayHello)
	}
	return discarded
}
