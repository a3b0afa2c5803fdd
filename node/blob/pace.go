package blob

import (
	"context"
	"sync"
	"time"

	"maille/node/util/pause"
)

// Rates are in bytes per second, and apply to all that this node sends to one peer.
const (
	// regionRate is 200 Mbit/s, or a fifth of the slowest usual network in a data centre.
	regionRate = 25_000_000
	// longDistanceRate is 20 Mbit/s, or about ten cameras.
	longDistanceRate = 2_500_000
	// congestedRate is 300 kbit/s, which still carries transcripts and chat.
	congestedRate = 37_500
	// spareShare leaves a link's rate limit the room to grow.
	spareShare = 0.5
	// bandwidthShare of bandwidth_mbit replaces a higher rate.
	bandwidthShare = 0.2
	// spareInterval is how often a link is asked. It adjusts its limit several times a second.
	spareInterval = time.Second
)

// Spare returns the bytes per second that the media leaves unused on the link to a node, which may be negative. limited
// is false unless that link has been congested recently.
type Spare func(node string) (rate float64, limited bool)

// pacer spaces the segments for each peer. It is safe for concurrent use.
type pacer struct {
	spare Spare // may be nil

	mu    sync.Mutex // guards links and their fields
	links map[string]*link
}

type link struct {
	free    time.Time // when the segments so far will have been sent
	asked   time.Time
	spare   float64
	limited bool
}

// reserve returns how long n bytes must wait.
func (p *pacer) reserve(node string, n int, rate float64, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.links[node]
	if l == nil {
		l = new(link)
		p.links[node] = l
	}
	if p.spare != nil && now.Sub(l.asked) >= spareInterval {
		l.asked = now
		l.spare, l.limited = p.spare(node)
	}
	if l.limited {
		rate = min(rate, max(l.spare*spareShare, congestedRate))
	}
	wait := max(l.free.Sub(now), 0)
	l.free = now.Add(wait + time.Duration(float64(n)/rate*float64(time.Second)))
	return wait
}

// Pace waits until this node may send n bytes to another without delaying media. It returns an error if ctx is done
// first. n should not exceed SegmentSize.
func (s *Service) Pace(ctx context.Context, node string, n int) error {
	rate := float64(longDistanceRate)
	if peer, ok := s.deps.Cluster.Members().Node(node); ok && s.distance(peer) == 0 {
		rate = regionRate
	}
	if mbit := s.deps.Config.BandwidthMbit; mbit > 0 {
		rate = min(rate, float64(mbit)*1e6/8*bandwidthShare)
	}
	if wait := s.pacer.reserve(node, n, rate, time.Now()); wait > 0 && !pause.For(ctx, wait) {
		return ctx.Err()
	}
	s.metrics.sent.Add(float64(n))
	return nil
}
