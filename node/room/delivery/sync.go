package delivery

import (
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

// An origin can fail after its packets have reached only some nodes, and a node can open the room late. Each node
// therefore offers the packets that it holds, and fetches those that it lacks.

const (
	// stallTimeout is how long an origin must have made no progress before its packets are fetched. Until then they are
	// probably queued on a slow link, which a second copy would slow down further.
	stallTimeout = 300 * time.Millisecond
	// fetchInterval is the time between two requests for one origin's packets: two round trips to the farthest region.
	fetchInterval = 600 * time.Millisecond
	// sessionsPerReport keeps a report far below the size limit of a link message.
	sessionsPerReport = 500
)

type offer struct {
	cursor        Cursor
	at, fetchedAt time.Time
}

func (l *Log) offer() Cursor {
	c := make(Cursor)
	for id, o := range l.origins {
		if o.retained > 0 {
			c[id] = o.released
		}
	}
	return c
}

// State returns the reports for a node that may have missed all earlier ones.
func (l *Log) State(now time.Time) []*roompb.DataSync {
	return l.report(now, len(l.entries) > 0, func(s *Session) bool { return !s.joinedAt.IsZero() })
}

// Changes returns the reports of what has changed since the last call, for all nodes.
func (l *Log) Changes(now time.Time) []*roompb.DataSync {
	withOffer := l.offerChanged
	l.offerChanged = false
	return l.report(now, withOffer, func(s *Session) (changed bool) {
		changed, s.changed = s.changed, false
		return changed
	})
}

func (l *Log) report(now time.Time, withOffer bool, include func(*Session) bool) (out []*roompb.DataSync) {
	if withOffer {
		out = append(out, &roompb.DataSync{Offer: &roompb.Cursor{Numbers: l.offer()}})
	}
	for sid, s := range l.sessions {
		if !include(s) {
			continue
		}
		if len(out) == 0 || len(out[len(out)-1].Sessions) == sessionsPerReport {
			out = append(out, new(roompb.DataSync))
		}
		m := out[len(out)-1]
		i := slices.IndexFunc(m.Cursors, func(c *roompb.Cursor) bool { return maps.Equal(c.Numbers, s.cursor) })
		if i < 0 {
			i, m.Cursors = len(m.Cursors), append(m.Cursors, &roompb.Cursor{Numbers: s.cursor})
		}
		m.Sessions = append(m.Sessions, &roompb.DataSession{
			Sid: sid, AgeMs: ageMs(s.joinedAt, now), Cursor: uint32(i), ExpiredSequence: s.expired, Tracked: s.tracked,
		})
	}
	return out
}

// Merge applies another node's report.
func (l *Log) Merge(node string, m *roompb.DataSync, now time.Time) {
	if m.Offer != nil {
		if l.offers[node] == nil {
			l.offers[node] = new(offer)
		}
		l.offers[node].cursor, l.offers[node].at = m.Offer.Numbers, now
	}
	for _, r := range m.Sessions {
		if int64(r.Cursor) >= int64(len(m.Cursors)) {
			continue
		}
		s := l.session(r.Sid, now)
		s.joinedBy(before(now, r.AgeMs))
		s.cursor, s.expired = s.cursor.merge(m.Cursors[r.Cursor].GetNumbers()), max(s.expired, r.ExpiredSequence)
		if r.Tracked && !s.tracked {
			s.tracked, s.changed = true, true // passed on once, for nodes without a link to the session's node
		}
	}
}

// Fetches returns the requests to send now, by node. The nodes that offer a packet are asked in turn.
func (l *Log) Fetches(now time.Time, linked func(node string) bool) map[string]*roompb.DataSync {
	if len(l.offers) == 0 {
		return nil
	}
	nodes := slices.Sorted(maps.Keys(l.offers))
	slices.SortStableFunc(nodes, func(a, b string) int { return l.offers[a].fetchedAt.Compare(l.offers[b].fetchedAt) })
	out := make(map[string]*roompb.DataSync)
	for _, node := range nodes {
		for id, newest := range l.offers[node].cursor {
			o := l.origin(id, now)
			if newest <= o.released || now.Sub(o.advancedAt) < stallTimeout || now.Sub(o.fetchedAt) < fetchInterval || !linked(node) {
				continue
			}
			if out[node] == nil {
				out[node] = &roompb.DataSync{Fetch: &roompb.Cursor{Numbers: make(Cursor)}}
			}
			out[node].Fetch.Numbers[id] = o.released
			o.fetchedAt, l.offers[node].fetchedAt = now, now
		}
	}
	return out
}

// Supply returns the packets that another node has asked for.
func (l *Log) Supply(fetch Cursor, now time.Time) (out []*roompb.Data) {
	oldest, previous := make(Cursor), make(Cursor)
	for _, e := range l.entries {
		if after, asked := fetch[e.Origin]; asked && e.Number > after {
			d := proto.CloneOf(e.Data)
			d.AgeMs, d.First = ageMs(e.at, now), previous[e.Origin] != e.Number-1
			if first, held := oldest[d.AfterOrigin]; !held || first > d.AfterNumber {
				d.AfterOrigin, d.AfterNumber = 0, 0
			}
			out = append(out, d)
		}
		if previous[e.Origin] = e.Number; oldest[e.Origin] == 0 {
			oldest[e.Origin] = e.Number
		}
	}
	return out
}
