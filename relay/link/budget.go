package link

import (
	"maps"
	"sync"

	"maille/relay"
	"maille/relay/leaky"
	"maille/relay/link/path"
)

const (
	// burstSeconds is how much of a budget the peer may spend in one burst. Requests beyond that are ignored.
	burstSeconds = 2
	// minReplayAttempts is the burst of replays that a peer with few streams may trigger. Each attempt scans a GOP.
	minReplayAttempts = 250
	// maxReasons limits the number of distinct refusal reasons that are counted, because the Handler can return
	// arbitrary error strings.
	maxReasons = 16
	maxReason  = 64
)

// budget limits the amount of work that the peer's requests can cause.
type budget struct {
	sync.Mutex // guards the fields below
	lookups    leaky.Bucket
	attempts   leaky.Bucket // replay attempts; separate from lookups, so that opening tracks never prevents repairs
	replays    path.Limiter
}

// spend deducts n lookups from the peer's budget. If the budget is exhausted, it counts them as excess and returns
// false.
func (s *Session) spend(n int) bool {
	s.budget.Lock()
	defer s.budget.Unlock()
	return s.spendFrom(&s.budget.lookups, n, burstSeconds*s.lookupRate(), relay.Now())
}

// spendReplayAttempt is like spend, for one attempt to replay a GOP. A burst covers every encoding of every open
// stream, because an idle link opens hundreds of tracks in one burst when another node fails.
func (s *Session) spendReplayAttempt(now int64) bool {
	s.budget.Lock() // before counting, so that the count includes every stream that has already spent
	defer s.budget.Unlock()
	return s.spendFrom(&s.budget.attempts, 1, float64(max(minReplayAttempts, relay.MaxSpatial*s.outgoing.count())), now)
}

// spendFrom is called with the budget's lock held.
func (s *Session) spendFrom(b *leaky.Bucket, n int, burst float64, now int64) bool {
	if b.Take(float64(n), now, burst/burstSeconds, burst) {
		return true
	}
	s.counters.excess.Add(uint64(n))
	return false
}

// reasons counts refusals by reason.
type reasons struct {
	mu     sync.Mutex // guards counts
	counts map[string]uint64
}

func (r *reasons) count(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = make(map[string]uint64)
	}
	if r.counts[why] == 0 && len(r.counts) >= maxReasons {
		why = "other"
	}
	r.counts[why]++
}

func (r *reasons) snapshot() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]uint64, len(r.counts))
	maps.Copy(out, r.counts)
	return out
}
