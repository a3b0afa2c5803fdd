package store

import (
	"math"
	"time"

	meshpb "maille/proto/mesh"
)

// expireInterval is how often expired entries are removed. Reads skip them in the meantime.
const expireInterval = time.Minute

func (s *Store) expireLoop() {
	tick := time.NewTicker(expireInterval)
	defer tick.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		now := s.cfg.Cluster.AgreedNow().UnixMilli()
		var tables []*index
		s.update(func(func(string)) {
			for key, o := range s.overlay {
				if o.ExpiresMs <= now && !o.provisional {
					s.removeOverlay(key)
				}
			}
			tables = s.tables
		})
		for _, t := range tables {
			s.removeExpired(t, now)
		}
		if s.cfg.Raft.IsLeader() {
			for range s.cfg.Raft.State().Expired(now) {
				_, _ = s.submit(s.ctx, &meshpb.WriteEntries{Expire: true}) // retried after the next interval
				break
			}
		}
	}
}

// removeExpired does not hold mu while it scans, because joins read the store, and a large table takes 200 ms.
func (s *Store) removeExpired(t *index, nowMs int64) {
	s.mu.Lock()
	tree, due := t.byKey, t.earliestMs <= nowMs
	if due {
		t.earliestMs = math.MaxInt64
	}
	s.mu.Unlock()
	if !due {
		return
	}
	earliestMs := int64(math.MaxInt64)
	tree.Root().Walk(func(_ []byte, e *indexed) bool {
		if e.ExpiresMs > nowMs {
			earliestMs = min(earliestMs, e.ExpiresMs)
			return false
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if t.get(e.Key) == e {
			t.set(e.Key, nil)
		}
		return false
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	t.earliestMs = min(t.earliestMs, earliestMs)
}
