package placement

import (
	"maps"
	"time"
)

// placementCounts counts the participants that this node recently placed on each node. The load reported through gossip
// does not include them yet.
type placementCounts struct {
	since    time.Time
	current  map[string]int
	previous map[string]int
}

// maxLoadAge is the maximum expected age of the load reported through gossip. Counts are kept for at least this long
// and at most twice as long.
const maxLoadAge = 3 * time.Second

func (b *placementCounts) rotate(now time.Time) {
	switch age := now.Sub(b.since); {
	case age >= 2*maxLoadAge:
		b.current, b.previous, b.since = map[string]int{}, nil, now
	case age >= maxLoadAge:
		b.current, b.previous, b.since = map[string]int{}, b.current, now
	}
}

func (s *Service) countPlacement(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent.rotate(s.now())
	s.recent.current[node]++
}

func (s *Service) recentCounts() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent.rotate(s.now())
	out := maps.Clone(s.recent.current)
	for n, c := range s.recent.previous {
		out[n] += c
	}
	return out
}
