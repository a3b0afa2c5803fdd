package rtc

import (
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

	// firstVideoBatch is how many video m-lines a negotiation adds when many are missing and it also adds audio
	// m-lines.
	firstVideoBatch = 32
)

// batchDelay returns how long to collect changes before the next negotiation. The result is at least minDelay.
func (p *Peer) batchDelay(minDelay time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.down.unassigned) > firstVideoBatch/2 { // the batch is already large; this also covers video deferred by videoInBatch
		return minDelay
	}
	pause := min(time.Duration(len(p.sections)-sdp.MaxOfferSections)*pausePerSection, maxPause)
	return max(minDelay, pause/quietPauseDivisor, time.Until(p.down.answeredAt.Add(pause)))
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
