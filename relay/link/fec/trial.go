package fec

import "time"

const (
	// The first trial starts once the loss average reflects the added parity. Later ones are rare, because a trial
	// weakens the protection.
	firstTrialDelay = int64(3 * time.Second)
	trialInterval   = int64(30 * time.Second)
	// minTrialTime lets the loss average fall well below inherentShare if the loss has stopped. After maxTrialTime,
	// the path may have changed.
	minTrialTime, maxTrialTime = int64(1800 * time.Millisecond), int64(time.Minute)
	// A trial lowers the send rate by trialMargin times the loss rate.
	trialMargin = 1.25
	// Loss that stays above inherentShare of its previous rate is not caused by parity.
	inherentShare = 0.5
)

// trial keeps parity from sustaining the loss that it repairs. A traffic policer drops the excess without queueing it,
// so the link sets no rate limit. A trial therefore removes slightly more parity than the path loses, and continues for
// as long as that reduces the loss.
type trial struct {
	nextAt    int64 // 0 while no parity is sent
	startedAt int64 // 0 between trials
	ceiling   float64
	loss      float64 // when the trial started
}

// limit returns the ratio to use instead of the wanted one.
func (t *trial) limit(ratio, loss float64, now int64) float64 {
	switch age := now - t.startedAt; {
	case t.startedAt != 0 && age > maxTrialTime:
		*t = trial{}
	case t.startedAt != 0 && age > minTrialTime && loss > inherentShare*t.loss:
		*t = trial{nextAt: now + trialInterval}
	case t.startedAt != 0:
		return min(ratio, t.ceiling)
	case ratio == 0:
		t.nextAt = 0
	case t.nextAt == 0:
		t.nextAt = now + firstTrialDelay
	case now >= t.nextAt:
		*t = trial{startedAt: now, loss: loss, ceiling: max((1+ratio)*(1-trialMargin*loss)-1, 0)}
		return t.ceiling
	}
	return ratio
}
