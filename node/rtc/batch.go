package rtc

import (
	"slices"
	"time"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// The client processes every m-line in each negotiation, whether or not it changed. Chromium needs about 1 ms per audio
// m-line and 4 ms per video m-line, and three times as long for a new one. Large meetings therefore negotiate in
// batches.

const (
	// Each m-line beyond those of a small meeting adds pausePerSection to the pause between two
	// negotiations, up to maxPause. The pause is 2.5 s while 150 participants join.
	pausePerSection = 15 * time.Millisecond
	maxPause        = 3 * time.Second
	// quietPauseDivisor shortens the pause for the first change after a quiet period. The shorter pause
	// still lets a new participant's microphone and camera share one negotiation.
	quietPauseDivisor = 8
	// The pause is mutedPauseFactor times as long while only muted tracks are waiting, up to maxMutedBatch of them. Most
	// participants of a large meeting join muted, and each join would otherwise keep all the others negotiating.
	mutedPauseFactor = 5
	maxMutedBatch    = 32

	// firstVideoBatch is how many video m-lines a negotiation adds when many are missing and it also adds audio
	// m-lines.
	firstVideoBatch = 32
)

// batchDelay returns how long to collect changes before the next negotiation. The result is at least minDelay.
func (d *downlink) batchDelay(minDelay time.Duration) time.Duration {
	d.peer.mu.Lock()
	defer d.peer.mu.Unlock()
	// A large batch, such as the video that videoInBatch has deferred, does not wait. Kinds count separately, or a few joins
	// during a slow negotiation would start the next one, and keep a busy client or node busy.
	var waiting [2]int
	for _, s := range d.unassigned {
		waiting[s.down.Kind]++
	}
	if slices.Max(waiting[:]) > firstVideoBatch/2 {
		return minDelay
	}
	pause := d.negotiationPause()
	return max(minDelay, pause/quietPauseDivisor, time.Until(d.answeredAt.Add(pause)))
}

// negotiationPause is not positive in a small meeting. The caller holds mu.
func (d *downlink) negotiationPause() time.Duration {
	return min(time.Duration(len(d.peer.sections)-sdp.MaxOfferSections)*pausePerSection, maxPause)
}

// collectMuted postpones a negotiation while it would only add muted tracks. It returns false if the peer closes.
func (d *downlink) collectMuted() bool {
	var deadline time.Time
	locked(&d.peer.mu, func() { deadline = d.answeredAt.Add(mutedPauseFactor * d.negotiationPause()) })
	for time.Now().Before(deadline) && d.addsOnlyMuted() {
		select {
		case <-d.peer.done:
			return false
		case <-d.offers.urgent:
			signal(d.offers.urgent) // for collectChanges
			return true
		case <-d.changed:
		case <-time.After(time.Until(deadline)):
		}
	}
	return true
}

func (d *downlink) addsOnlyMuted() bool {
	d.peer.mu.Lock()
	defer d.peer.mu.Unlock()
	n := len(d.unassigned)
	return d.onlyMuted && n > 0 && n <= maxMutedBatch && len(d.ended) == 0
}

// videoInBatch returns how many of the missing video m-lines the next negotiation adds. missing is indexed by
// relay.Kind. A participant who joins a meeting with 150 cameras gets the audio and the first page of video in half the
// time if most of the video is left to a second negotiation.
func videoInBatch(missing [2]int) int {
	if missing[relay.Audio] > 0 && missing[relay.Video] > 2*firstVideoBatch {
		return firstVideoBatch
	}
	return missing[relay.Video]
}
