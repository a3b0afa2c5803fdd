package rtc

import (
	"time"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// Each negotiation costs the client time for every m-line, changed or not: in Chromium about 1 ms for audio
// and 4 ms for video, and three times as much for a new one. So a large meeting negotiates in batches.

const (
	// Each m-line beyond those of a small meeting adds pausePerSection to the pause between two
	// negotiations, up to maxPause. While a meeting of 150 fills, that is 2.5 s.
	pausePerSection = 15 * time.Millisecond
	maxPause        = 3 * time.Second
	// quietPauseDivisor shortens the pause for the first change after a quiet period. What remains lets
	// the microphone and the camera of a new participant share one negotiation.
	quietPauseDivisor = 8

	// firstVideoBatch is how many video m-lines are added together with audio m-lines when many are missing.
	firstVideoBatch = 32
)

// batchDelay is how long changes are collected for the next negotiation, at least the given time.
func (p *Peer) batchDelay(least time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.down.unassigned) > firstVideoBatch/2 { // large enough, as is what videoInBatch leaves over
		return least
	}
	pause := min(time.Duration(len(p.sections)-sdp.MaxOfferSections)*pausePerSection, maxPause)
	return max(least, pause/quietPauseDivisor, time.Until(p.down.answeredAt.Add(pause)))
}

// videoInBatch returns how many of the missing video m-lines the next negotiation adds; missing is by
// relay.Kind. A participant who joins 150 cameras hears the meeting and sees its first page in half the
// time if most of the video follows in a second negotiation.
func videoInBatch(missing [2]int) int {
	if missing[relay.Audio] > 0 && missing[relay.Video] > 2*firstVideoBatch {
		return firstVideoBatch
	}
	return missing[relay.Video]
}
