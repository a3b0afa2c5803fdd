package speechqueue

import (
	"slices"
	"time"
)

const (
	// catchUpAge is how long a transcript waits for a server that fails. It covers a restart. backlogAge is how long it
	// waits for one that is slow.
	catchUpAge, backlogAge = 5 * time.Minute, 3 * time.Hour

	// maxQueuedAudio and maxQueuedUtterances limit a queue to 115 MB at 16 kHz, and the time that a scan of it takes.
	maxQueuedAudio      = time.Hour
	maxQueuedUtterances = 4000
)

// expire notes which subtitles are slow or skipped, and removes the tickets that are no longer useful or allowed.
func (q *Queue) expire(now time.Time) (removed []*Ticket) {
	q.tickets = slices.DeleteFunc(q.tickets, func(t *Ticket) bool {
		t.noteLatency(now)
		if !q.expired(t, now) {
			return false
		}
		removed = append(removed, t)
		return true
	})
	return removed
}

// noteLatency tells the room if this utterance's subtitle is slow, or will not come.
func (t *Ticket) noteLatency(now time.Time) {
	switch expected := t.expectsSubtitle(now); {
	case expected && t.Age(now) >= SlowAge:
		t.Room.slowAt = now
	case !expected && t.stage < skipped:
		t.stage = skipped
		t.Room.skipped = t.Room.skipped || !t.Noisy
	}
}

func (q *Queue) expired(t *Ticket, now time.Time) bool {
	switch age := t.Age(now); {
	case !t.waiting():
		return false
	case t.Room.revoked, age >= backlogAge:
		return true
	case !t.Stored:
		return !t.timely(now)
	default:
		failing := t.attempts > downFailures || now.Sub(q.answeredAt) >= catchUpAge
		return failing && age >= catchUpAge
	}
}

// evict removes tickets until the queue is within its limits, or all of them are in a request.
func (q *Queue) evict() (removed []*Ticket) {
	for q.overfull() {
		victim := q.victim()
		if victim == nil {
			break
		}
		q.remove(victim)
		removed = append(removed, victim)
	}
	return removed
}

func (q *Queue) overfull() bool {
	var total time.Duration
	for _, t := range q.tickets {
		total += t.length
	}
	return total > maxQueuedAudio || len(q.tickets) > maxQueuedUtterances
}

// victim returns the oldest waiting ticket of the room that has the most audio in the queue, or nil.
func (q *Queue) victim() (victim *Ticket) {
	audio := make(map[*Room]time.Duration)
	for _, t := range q.tickets {
		audio[t.Room] += t.length
	}
	for _, t := range q.tickets {
		if t.waiting() && (victim == nil || audio[t.Room] > audio[victim.Room]) {
			victim = t
		}
	}
	return victim
}

func (q *Queue) remove(tickets ...*Ticket) {
	q.tickets = slices.DeleteFunc(q.tickets, func(t *Ticket) bool { return slices.Contains(tickets, t) })
}
