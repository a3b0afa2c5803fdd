package speechqueue

import "time"

const (
	// A request that takes slowRequest shows that the server has no spare capacity.
	slowRequest = 2 * time.Second
	// mergeBudget is how long a request for several subtitles may take. After a longer one, requests do not grow for
	// mergeBackoff.
	mergeBudget, mergeBackoff = 8 * time.Second, 2 * time.Minute
	// probeInterval is how often a slow server is tried with one more concurrent request.
	probeInterval = 30 * time.Second
)

// pace learns from the duration of requests how to use a slow server. Some servers process one request at a time, and
// utterances would grow old in their queue. Some take the same time for any length of audio, and others do not.
type pace struct {
	// allowance is how much longer than usual a healthy server takes. It never changes.
	allowance time.Duration

	withheld   int // of the concurrent requests that are allowed
	changedAt  time.Time
	baseline   time.Duration // of a request that waits for no other
	last       time.Duration
	exceededAt time.Time // when a request last exceeded mergeBudget
	extra      int       // utterances that may join the newest one of their track
}

// observe takes a request that has ended. alone means that no other was in progress when it was sent. others is how
// many still are.
func (p *pace) observe(took time.Duration, alone bool, others, concurrency int, now time.Time) {
	took = max(0, took-p.allowance)
	if alone || took < p.baseline {
		p.baseline = took
	}
	switch queued := took >= SlowAge && 2*took > 3*p.baseline; {
	case queued:
		window := min(concurrency-p.withheld, others+1)
		p.withheld, p.changedAt = concurrency-max(window*3/4, 1), now
	case took < slowRequest || now.Sub(p.changedAt) >= probeInterval:
		p.withheld, p.changedAt = max(p.withheld-1, 0), now
	}
	switch p.last = took; {
	case p.baseline >= mergeBudget:
		p.extra, p.exceededAt = p.extra/2, now
	case took >= slowRequest && now.Sub(p.exceededAt) >= mergeBackoff:
		p.extra = min(p.extra+1, maxMerged-1)
	}
}

func (p *pace) slow() bool { return p.last >= slowRequest }
