package quality

import (
	"fmt"
	"sync"
	"time"

	"maille/node/admin/summary"
	adminpb "maille/proto/admin"
	sessionspb "maille/proto/sessions"
)

const (
	// The window covers the last minute, so the problem appears and clears while an operator is watching.
	bucketSeconds, bucketCount = 5, 12
	// poorPercent is the share of participant time from which calls are reported as poor. On a busy node, some
	// participant is always on a bad network.
	poorPercent = 5
	// minPoorMs is more than two samples, which one short interruption can spoil.
	minPoorMs = 12_000
)

// window sums the participant time of the last minute.
type window struct {
	mu      sync.Mutex // guards buckets
	buckets [bucketCount]bucket
}

type bucket struct{ number, totalMs, poorMs uint64 }

func bucketNumber(t time.Time) uint64 { return uint64(t.Unix() / bucketSeconds) }

func (w *window) add(now time.Time, s *sessionspb.Sample) {
	w.mu.Lock()
	defer w.mu.Unlock()
	number := bucketNumber(now)
	b := &w.buckets[number%bucketCount]
	if b.number != number {
		*b = bucket{number: number}
	}
	b.totalMs += uint64(s.DurationMs)
	if s.Quality == sessionspb.Quality_POOR {
		b.poorMs += uint64(s.DurationMs)
	}
}

// problems names no room and no participant, because the status can be read without the admin credential.
func (w *window) problems(node string, now time.Time) []*adminpb.Problem {
	w.mu.Lock()
	defer w.mu.Unlock()
	var totalMs, poorMs uint64
	for _, b := range w.buckets {
		if bucketNumber(now)-b.number < bucketCount {
			totalMs, poorMs = totalMs+b.totalMs, poorMs+b.poorMs
		}
	}
	if poorMs < minPoorMs || 100*poorMs < poorPercent*totalMs {
		return nil
	}
	return []*adminpb.Problem{{
		Kind: summary.PoorCalls, Node: node,
		Text: fmt.Sprintf("had poor call quality for %d%% of its participants' time in the last minute", 100*poorMs/totalMs),
		Next: "to see who is affected, and why:  maille sessions --poor --since 5m",
	}}
}
