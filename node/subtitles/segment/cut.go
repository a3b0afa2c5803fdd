package segment

import (
	"slices"
	"time"
)

const (
	// leadInDuration precedes the first vowel, and holds the consonants before it.
	leadInDuration = 300 * time.Millisecond
	// consonantDuration is how long after a vowel any sound counts as speech. Typing cannot prolong an utterance further.
	consonantDuration = 160 * time.Millisecond
	// tailDuration follows the end of speech, so that a soft ending is not cut off.
	tailDuration = 200 * time.Millisecond
	// pauseDuration ends an utterance. It is most of the latency that a node adds to subtitles.
	pauseDuration = 460 * time.Millisecond
	// An utterance of longDuration ends at a breath, and one of overlongDuration between any two words.
	longDuration     = 7 * time.Second
	breathDuration   = 200 * time.Millisecond
	overlongDuration = 12 * time.Second
	wordGapDuration  = 40 * time.Millisecond
	// undecidedLimit is how much sustained sound is kept in case it turns out to be speech.
	undecidedLimit = 2 * time.Second
)

type state int

const (
	silent    state = iota
	undecided       // sustained sound that has not faded yet
	speaking
)

// cutter groups classified frames into utterances. It emits no frame twice.
type cutter struct {
	state       state
	pending     [][]int16 // frames that may still become part of an utterance
	sinceVowel  time.Duration
	sinceSpeech time.Duration
	start       time.Time
	emitted     time.Duration // of the current utterance
	chunks      []Chunk
}

// add processes a frame that ended at now.
func (c *cutter) add(frame []int16, kind class, faded bool, now time.Time) {
	c.pending = append(c.pending, frame)
	c.sinceVowel += frameDuration
	c.sinceSpeech += frameDuration
	if kind == sustained {
		c.sinceVowel, c.state = 0, max(c.state, undecided)
	}
	if kind >= loud && c.sinceVowel <= consonantDuration {
		c.sinceSpeech = 0
	}
	if faded && c.state == undecided {
		c.state, c.start = speaking, now.Add(-c.pendingDuration())
	}
	switch {
	case c.state == silent:
		c.keep(leadInDuration)
	case c.state == undecided:
		c.keep(undecidedLimit)
	case c.sinceSpeech <= tailDuration, c.emitted == 0:
		c.chunks = append(c.chunks, Chunk{Start: c.start, PCM: slices.Concat(c.pending...), First: c.emitted == 0})
		c.emitted += c.pendingDuration()
		c.keep(0)
	}
	if c.sinceSpeech >= c.pause() {
		c.end()
	}
}

// pause returns the silence that ends the current utterance.
func (c *cutter) pause() time.Duration {
	switch length := c.emitted + c.pendingDuration(); {
	case length >= MaxDuration:
		return 0
	case length >= overlongDuration:
		return wordGapDuration
	case length >= longDuration:
		return breathDuration
	}
	return pauseDuration
}

// idle handles the absence of packets for d. It always waits for a full pause, because a shorter gap may be jitter.
func (c *cutter) idle(d time.Duration) {
	if d >= pauseDuration-c.sinceSpeech {
		c.end()
	}
}

func (c *cutter) end() {
	if c.state == speaking {
		c.chunks = append(c.chunks, Chunk{Start: c.start, Last: true})
	}
	c.state, c.emitted = silent, 0
}

func (c *cutter) pendingDuration() time.Duration {
	return time.Duration(len(c.pending)) * frameDuration
}

// keep drops all but the last d of the pending frames.
func (c *cutter) keep(d time.Duration) {
	c.pending = slices.Delete(c.pending, 0, max(0, len(c.pending)-int(d/frameDuration)))
}

func (c *cutter) take() []Chunk {
	chunks := c.chunks
	c.chunks = nil
	return chunks
}
