package delivery

import (
	"slices"
	"time"

	"maille/relay/leaky"
)

const (
	// maxAbsentSessions limits the sessions that are remembered outside the roster, where the participants of a failed
	// node are until they resume. It equals roster.LocalLimit.
	maxAbsentSessions = 5000
	// replayWindow limits the replay from a sender that the client does not list. SDKs forget a sender 30 s after its
	// last packet, so the client may have received older packets and would not recognize them.
	replayWindow = 28 * time.Second
	// blindReplayWindow applies instead to a session that is not tracked, because there is no cursor to protect
	// clients that never list a sender. It covers the detection of a failure and two attempts to resume.
	blindReplayWindow = 10 * time.Second
)

// Session is what a node knows about one participant's reliable packets, whichever node serves the participant.
type Session struct {
	sequence uint32 // highest sequence number released here
	expired  uint32 // highest sequence number that has left some node's log
	gaps     uint64 // how often the sequence has skipped numbers
	newest   *Entry // the last packet that it sent, while that is retained
	tracked  bool   // the state goes back to the join

	lane Lane         // of its next packet, if this node accepts it
	rate leaky.Bucket // the bytes that it has sent through any node

	joinedAt time.Time // on this node's clock, and never early; zero if unknown
	cursor   Cursor    // the client needs no packet up to here

	changed bool // since the last report
	usedAt  time.Time
}

func (l *Log) session(sid string, now time.Time) *Session {
	if l.sessions[sid] == nil {
		l.sessions[sid] = new(Session)
	}
	l.sessions[sid].usedAt = now
	return l.sessions[sid]
}

// Session returns the state of a session that has already joined, here or on another node.
func (l *Log) Session(sid string, now time.Time) *Session {
	s := l.session(sid, now)
	s.joinedBy(now)
	return s
}

// Knows reports whether a session is in the room, or has been recently.
func (l *Log) Knows(sid string) bool { return l.sessions[sid] != nil }

// Expect records that a session has joined by now. If it was unknown, the next report includes it.
func (l *Log) Expect(sid string, now time.Time) {
	if s := l.session(sid, now); s.joinedAt.IsZero() {
		s.joinedAt, s.changed = now, true
	}
}

// Join starts a session. It is not entitled to any packet that this node holds or has been offered.
func (l *Log) Join(sid string, now time.Time) *Session {
	s := l.Session(sid, now)
	s.tracked, s.changed, s.cursor = true, true, l.Position()
	for _, o := range l.offers {
		s.cursor = s.cursor.merge(o.cursor)
	}
	return s
}

func (s *Session) joinedBy(t time.Time) {
	if s.joinedAt.IsZero() || t.Before(s.joinedAt) {
		s.joinedAt = t
	}
}

func (l *Log) expireSessions(now time.Time, present func(sid string) bool) {
	var absent []string
	for sid, s := range l.sessions {
		switch {
		case present(sid):
			s.usedAt = now
		case now.Sub(s.usedAt) > idleTimeout:
			delete(l.sessions, sid)
		case len(l.sessions) > maxAbsentSessions:
			absent = append(absent, sid)
		}
	}
	if excess := len(absent) - maxAbsentSessions; excess > 0 {
		slices.SortFunc(absent, func(a, b string) int { return l.sessions[a].usedAt.Compare(l.sessions[b].usedAt) })
		for _, sid := range absent[:excess] {
			delete(l.sessions, sid)
		}
	}
}

// Sequence returns the highest sequence number that is known to have arrived from the client.
func (s *Session) Sequence() uint32 { return max(s.sequence, s.expired) }

// Lane returns the lane of the last packet that this node has accepted from the client.
func (s *Session) Lane() Lane { return s.lane }

// Tracked reports whether a Sequence of 0 means that nothing has arrived, rather than that nothing is known.
func (s *Session) Tracked() bool { return s.tracked }

// Acknowledge records that the client has received its packets up to a position.
func (s *Session) Acknowledge(position Cursor) { s.cursor, s.changed = s.cursor.merge(position), true }

// Receipts is what a client reported when it moved to this node. The zero value is for a client that joined here.
type Receipts struct {
	Last map[string]uint32 // sequence number by sid, see Label
	At   time.Time
}

// JoinedAt returns when the session started, on this node's clock. It is never early.
func (s *Session) JoinedAt() time.Time { return s.joinedAt }

// Needs reports whether a packet has not reached the session through another node.
func (s *Session) Needs(e *Entry, r Receipts) bool {
	if !r.At.IsZero() {
		sid, sequence := Label(e.Data)
		window := replayWindow
		if !s.tracked {
			window = blindReplayWindow
		}
		if _, listed := r.Last[sid]; (!listed || sequence == 0) && r.At.Sub(e.at) > window {
			return false
		}
	}
	return s.lacks(e, r)
}

// lacks reports whether nothing shows that the client has received a packet.
func (s *Session) lacks(e *Entry, r Receipts) bool {
	if len(r.Last) > 0 {
		sid, sequence := Label(e.Data)
		if last, listed := r.Last[sid]; listed && sequence != 0 {
			return sequence > last
		}
	}
	return e.Number > s.cursor[e.Origin]
}
