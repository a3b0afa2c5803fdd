package speechqueue

import (
	"iter"
	"slices"
	"time"
)

const (
	// maxMergedAudio includes the pauses. It is what whisper.cpp hears with the usual -ac 512 of a slow machine.
	maxMergedAudio = 10 * time.Second
	// maxMerged limits the utterances of a request.
	maxMerged = 8
)

// mergeEarlier returns a timely ticket after those that it would otherwise overtake.
func (q *Queue) mergeEarlier(newest *Ticket, now time.Time) []*Ticket {
	tickets := q.merge(newest, slices.Backward(q.before(newest)), 1+q.pace.extra, now)
	slices.Reverse(tickets)
	return tickets
}

// mergeLater returns a late ticket and those that follow it. A long request would delay subtitles, so the backlog only
// fills one while nobody speaks.
func (q *Queue) mergeLater(oldest *Ticket, now time.Time) []*Ticket {
	limit := maxMerged
	if slices.ContainsFunc(q.tickets, func(t *Ticket) bool { return t.timely(now) }) {
		limit = 1 + q.pace.extra
	}
	return q.merge(oldest, slices.All(q.after(oldest)), limit, now)
}

// merge returns up to limit consecutive tickets of a track: the chosen one and, for a slow server, its neighbours.
func (q *Queue) merge(chosen *Ticket, neighbours iter.Seq2[int, *Ticket], limit int, now time.Time) []*Ticket {
	tickets, length := []*Ticket{chosen}, chosen.length
	if !q.server.Merges || !q.pace.slow() || chosen.hasFailed() {
		return tickets
	}
	for _, t := range neighbours {
		if !t.sharesTrack(chosen) {
			continue
		}
		length += q.server.MergePause + t.length
		if len(tickets) == limit || length > maxMergedAudio || !q.canJoin(t, chosen, now) {
			break
		}
		tickets = append(tickets, t)
	}
	return tickets
}

// canJoin reports whether t can be in the same request as the chosen ticket.
func (q *Queue) canJoin(t, chosen *Ticket, now time.Time) bool {
	return t.timely(now) == chosen.timely(now) && t.Language == chosen.Language && !t.hasFailed() && q.ready(t, now)
}
