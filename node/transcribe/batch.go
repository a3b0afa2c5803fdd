package transcribe

import (
	"slices"
	"time"

	"maille/node/transcribe/asr"
)

// batch is the utterances of one request, oldest first. They are of the same track.
type batch []*utterance

// next returns the request to send now, or nil. Subtitles come before a transcript's backlog, which gets at most half
// of the requests, and the rooms take turns. A track's subtitles are requested one at a time, which keeps them in
// order.
func (q *queue) next(now time.Time) batch {
	if q.requests >= q.window() {
		return nil
	}
	newest := q.pace.slow()
	var best *utterance
	busy := make(map[string]bool)
	for _, u := range q.utterances {
		blocked := q.hasBackground || 2*q.requests >= q.window()
		if !u.late(now) || u.awaited(now) {
			blocked = busy[u.track]
			busy[u.track] = blocked || u.sending || !newest
		}
		if !blocked && q.ready(&u.ticket, now) && (best == nil || u.precedes(&best.ticket, newest, now)) {
			best = u
		}
	}
	if best == nil {
		return nil
	}
	b := q.merge(best, now)
	for _, u := range b {
		u.attempts++
		u.sending, u.live = true, !u.late(now)
	}
	for _, u := range q.utterances[:slices.Index(q.utterances, best)] {
		u.overtaken = u.overtaken || best.live && u.track == best.track && !u.sending
	}
	q.begin(&b[0].ticket, now)
	return b
}

// precedes reports whether t is sent before an older utterance.
func (t *ticket) precedes(older *ticket, newest bool, now time.Time) bool {
	switch {
	case t.late(now) != older.late(now):
		return older.late(now)
	case t.noisy != older.noisy:
		return older.noisy
	case t.lane == older.lane:
		return newest && !t.late(now) && !t.ended.Before(older.ended)
	case t.lane.requests != older.lane.requests:
		return t.lane.requests < older.lane.requests
	}
	return t.lane.lastSent.Before(older.lane.lastSent)
}

// merge adds the utterances that wait on the same track. A long request would delay subtitles, so a backlog only fills
// it while nobody speaks.
func (q *queue) merge(first *utterance, now time.Time) batch {
	b, length, limit := batch{first}, first.length, 1+q.pace.extra
	if !q.merges || !q.pace.slow() || first.separate {
		return b
	}
	if !slices.ContainsFunc(q.utterances, func(u *utterance) bool { return !u.late(now) }) {
		limit = maxMerged
	}
	at := slices.Index(q.utterances, first)
	others := slices.All(q.utterances[at+1:])
	if !first.late(now) {
		others = slices.Backward(q.utterances[:at])
	}
	for _, u := range others {
		if u.track != first.track || u.lane != first.lane {
			continue
		}
		length += asr.JoinPause + u.length
		alike := u.late(now) == first.late(now) && u.language == first.language
		if len(b) == limit || length > maxMergedAudio || !alike || u.separate || !q.ready(&u.ticket, now) {
			break
		}
		b = append(b, u)
	}
	if !first.late(now) {
		slices.Reverse(b)
	}
	return b
}
