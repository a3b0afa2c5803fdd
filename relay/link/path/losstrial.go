package path

import "time"

// LossTrial determines whether the link's send rate is the cause of its packet loss. The link's rate control
// is delay-based, but a traffic policer drops packets without adding delay. Under high loss, the link is therefore
// temporarily limited to the rate at which data is delivered. If the loss persists, it is inherent to the path and the
// limit is lifted. LossTrial does no I/O.
type LossTrial struct {
	recent         [trialOutcomes + 1]tally // ring buffer of the totals passed to recent Decide calls
	n              int
	lossyDecisions int     // consecutive Decide calls with high loss
	excess         float64 // datagrams lost beyond trialLoss; less loss reduces it (CUSUM)
	startedAt      int64   // when the limit was set; 0 if no trial is running
	loss           float64 // loss rate before the limit was set
	notBefore      int64   // earliest start of the next trial, unless loss has doubled
	backoff        int64
}

const (
	// trialLoss is the loss rate above which a trial starts. Wireless links and long-distance paths rarely have more
	// inherent loss than this. At lower loss rates, retransmissions cost less than a rate limit would.
	trialLoss = 0.1
	// A trial also needs trialLosses lost datagrams. Fewer can be chance, and the loss would then seem to end with the
	// limit.
	trialLosses = 25
	// Bursts of random loss often exceed trialLoss for a second on a thin link, and then end by themselves. A trial
	// therefore waits for an excess of trialExcess datagrams, which 5% loss in bursts of 2 reaches about once in five
	// days on a link with one camera. maxExcess limits how long the excess outlasts its cause.
	trialExcess, maxExcess = 30, 60
	// Loss must persist for trialOutcomes Decide calls, which distinguishes sustained loss from a burst.
	trialOutcomes = 5
	// trialDuration covers trialOutcomes calls to Decide plus one round trip, which is long enough for the effect of
	// the limit to become visible.
	trialDuration = int64(1400 * time.Millisecond)
	// If the loss rate under the limit is still above inherentLossRatio of its previous value, the loss is inherent to
	// the path.
	inherentLossRatio = 0.6
	// After loss has been found to be inherent, further trials back off exponentially from minTrialBackoff to
	// maxTrialBackoff, unless the loss rate grows by more than retrialLossFactor.
	minTrialBackoff, maxTrialBackoff = int64(20 * time.Second), int64(5 * time.Minute)
	retrialLossFactor                = 2
)

// Decide must be called every 200 ms with the total numbers of datagrams delivered and lost since the session started.
// If limit is true, the caller should limit the link to the delivered rate. If lift is true, it should remove that
// limit.
func (t *LossTrial) Decide(now int64, arrived, lost uint64) (limit, lift bool) {
	last := tally{arrived, lost}
	if t.n > 0 {
		t.noteInterval(t.recent[(t.n-1)%len(t.recent)].until(last))
	}
	t.recent[t.n%len(t.recent)] = last
	t.n++
	window := t.recent[t.n%len(t.recent)].until(last)
	if t.n < len(t.recent) || window.sent() < 50 {
		return false, false
	}
	loss := window.loss()
	switch {
	case t.startedAt != 0 && now-t.startedAt < trialDuration:
	case t.startedAt != 0:
		t.startedAt = 0
		if loss < inherentLossRatio*t.loss {
			t.backoff, t.notBefore = 0, 0
			return false, false
		}
		t.backoff = min(max(2*t.backoff, minTrialBackoff), maxTrialBackoff)
		t.notBefore = now + t.backoff
		return false, true
	case t.lossIsSustained(window) && (now >= t.notBefore || loss > retrialLossFactor*t.loss):
		t.startedAt, t.loss = now, loss
		return true, false
	}
	return false, false
}

// noteInterval records the outcome since the previous call to Decide.
func (t *LossTrial) noteInterval(o outcome) {
	t.excess = min(max(t.excess+o.lost-trialLoss*o.sent(), 0), maxExcess)
	// Count consecutive lossy intervals, because an outage also causes high loss but only in a single interval.
	if o.loss() > trialLoss/2 {
		t.lossyDecisions++
	} else {
		t.lossyDecisions = 0
	}
}

// lossIsSustained reports whether the loss is too high and has lasted too long to be chance.
func (t *LossTrial) lossIsSustained(window outcome) bool {
	return window.loss() > trialLoss && window.lost >= trialLosses &&
		t.lossyDecisions >= trialOutcomes && t.excess >= trialExcess
}

// Running reports whether a trial is in progress.
func (t *LossTrial) Running() bool { return t.startedAt != 0 }

// tally holds the total numbers of datagrams delivered and lost since the session started.
type tally struct{ arrived, lost uint64 }

// outcome holds the numbers of datagrams delivered and lost within a time window.
type outcome struct{ arrived, lost float64 }

func (a tally) until(b tally) outcome {
	// The loss count decreases when a datagram turns out to have been late.
	return outcome{float64(b.arrived - a.arrived), float64(max(b.lost, a.lost) - a.lost)}
}

func (o outcome) sent() float64 { return o.arrived + o.lost }

func (o outcome) loss() float64 { return o.lost / max(o.sent(), 1) }
