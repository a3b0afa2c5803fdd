package load

import (
	"math/rand/v2"
	"time"
)

// Timing of speaking turns. Participants speak one at a time, because servers usually limit the number of speakers that
// they forward and would deliberately drop the others.
const (
	meanTurn  = 5 * time.Second
	minTurn   = time.Second
	meanPause = 300 * time.Millisecond
)

// conversation schedules the speaking turns in one room. At most one of this process's participants speaks at a time.
type conversation struct {
	rand     *rand.Rand
	speakers int
	// share is the fraction of time, in (0, 1], during which one of these participants speaks. The remainder is left
	// for the participants of other processes.
	share   float64
	all     bool // all participants speak continuously
	speaker int  // current speaker, or -1
	until   time.Duration
}

// speaks reports whether the participant with index who is speaking at the given time. Calls must be in roughly
// chronological order.
func (c *conversation) speaks(who int, now time.Duration) bool { return c.all || c.at(now) == who }

// at returns the index of the speaker at the given time, or -1 if nobody is speaking. Calls must be in roughly
// chronological order.
func (c *conversation) at(now time.Duration) (speaker int) {
	for now >= c.until {
		if c.speaker >= 0 {
			c.speaker = -1
			pause := float64(meanPause) + float64(meanTurn)*(1/c.share-1)
			c.until += time.Duration(c.rand.ExpFloat64() * pause)
			continue
		}
		c.speaker = c.rand.IntN(c.speakers)
		c.until += minTurn + time.Duration(c.rand.ExpFloat64()*float64(meanTurn-minTurn))
	}
	return c.speaker
}
