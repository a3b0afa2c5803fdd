package speechqueue

import "time"

// passagePause is the silence that ends a passage. A speaker who looks for a word pauses for less.
const passagePause = 4 * time.Second

// nextPassage returns the oldest complete passage of the backlog, or nil. A passage is consecutive utterances of one
// track, which give the model more context than each alone.
func (q *Queue) nextPassage(now time.Time) []*Ticket {
	if q.server.MaxPassage == 0 || q.passage != nil {
		return nil
	}
	growing := make(map[string]bool) // by track
	for _, first := range q.tickets {
		if growing[first.Track] || first.timely(now) || !q.ready(first, now) {
			continue
		}
		tickets, complete := q.passageOf(first, now)
		if complete {
			return tickets
		}
		growing[first.Track] = true
	}
	return nil
}

// passageOf returns the passage that a ticket starts, and whether no further one can join it.
func (q *Queue) passageOf(first *Ticket, now time.Time) (tickets []*Ticket, complete bool) {
	tickets, last, length := []*Ticket{first}, first, first.length
	if first.hasFailed() {
		return tickets, true
	}
	for _, t := range q.after(first) {
		if !t.sharesTrack(first) {
			continue
		}
		length += t.length
		switch {
		case length > q.server.MaxPassage, !t.Stored, t.hasFailed(), t.Start.Sub(last.ended) >= passagePause:
			return tickets, true
		case !t.waiting() || t.timely(now): // its subtitles come first
			return tickets, false
		case !sameLanguage(first, t):
			return tickets, true
		}
		tickets, last = append(tickets, t), t
	}
	return tickets, last.Age(now) >= passagePause
}

// sameLanguage is false in doubt, because the engine would translate an utterance into the language of its passage.
func sameLanguage(a, b *Ticket) bool {
	if a.stage == subtitled && b.stage == subtitled {
		return a.subtitleLanguage == b.subtitleLanguage
	}
	return a.Language != "" && a.Language == b.Language
}
