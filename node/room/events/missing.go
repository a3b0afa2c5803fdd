package events

import (
	"cmp"
	"slices"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// ResumeTimeout is how long a participant whose node failed may take to resume before it is reported as having left.
	ResumeTimeout = 15 * time.Second
	// IsolationTimeout replaces it on a node without a quorum, which is more likely to be cut off than to have survived
	// the others.
	IsolationTimeout = time.Minute
	// reconnectTimeout is how long the links may take to come back after the quorum has.
	reconnectTimeout = 10 * time.Second
	// queryInterval is the time between queries about a session. It is also the time that an owner has to report an end
	// before other nodes ask.
	queryInterval = 2 * time.Second
	// maxTickGap is the longest time between two calls of Due on a node that was not frozen.
	maxTickGap = 6 * time.Second
	// maxQuerySize limits the sessions in one query, so that their events fit in the webhook intake queue.
	maxQuerySize = 500
)

// End is why a session has left a roster. The zero value means that its owner was lost, or that it is migrating.
type End struct {
	Reason livekit.DisconnectReason
	// Certain is true if the session cannot have continued on another node.
	Certain bool
}

func (e End) reason() livekit.DisconnectReason {
	return cmp.Or(e.Reason, livekit.DisconnectReason_CONNECTION_TIMEOUT)
}

// absence is the state of a missing session.
type absence struct {
	end             End
	since           time.Time
	missedAt, dueAt time.Duration
	young           bool // see RepeatWindow
	// askAll is false while it is enough to ask the owner, which has normally reported the end.
	askAll bool
}

func (l *Log) miss(s *session, end End, now time.Time) {
	l.place(s, nil)
	s.absence = absence{
		end: end, since: now, missedAt: l.elapsed, dueAt: l.elapsed, young: s.young || isYoung(s.Member, now),
		askAll: true,
	}
	switch {
	case end == End{}:
		s.dueAt += ResumeTimeout
	case !l.owns(s) && l.node.Responsive(s.Node):
		s.dueAt, s.askAll = s.dueAt+queryInterval, false
		return
	}
	l.save(s)
}

// reportReplaced reports the missing sessions of m's identity before m joins, for backends that track participants by
// identity.
func (l *Log) reportReplaced(m *roster.Member, room string) {
	for _, s := range l.missing {
		if s.Info.Identity != m.Info.Identity || s.roomInfo.Name != room || !s.LosesTo(m) {
			continue
		}
		if (l.owns(s) || m.Node == l.node.Self() && s.askAll) && !l.dropNoted(s) {
			l.report(s, s.end)
		}
	}
}

// dropNoted forgets a missing session if another node has reported it, and returns true if so.
func (l *Log) dropNoted(s *session) bool {
	if l.readNote(s); !s.note.left() {
		return false
	}
	witness := func(e *livekit.WebhookEvent) { l.node.Witness(e, s.note.Author) }
	if s.joined = true; s.young {
		s.emitJoin(witness)
	}
	s.emitLeave(s.end.reason(), witness)
	l.forget(s)
	return true
}

// Query asks other nodes about missing sessions.
type Query struct {
	Sids []string
	// Owners lists the nodes to ask, unless All is true.
	Owners []string
	All    bool
}

// Due advances the Log's time. Call it at least once a second, and pass the answers to the query to Resolve.
func (l *Log) Due(now time.Time, quorum bool) (q Query) {
	l.mu.Lock()
	defer l.mu.Unlock()
	gap := now.Sub(l.lastTick)
	frozen := gap < 0 || gap > maxTickGap
	if l.lastTick = now; !frozen {
		l.elapsed += gap
	}
	if frozen || !quorum {
		l.quorumAt = l.elapsed
	}
	if l.elapsed-l.rotatedAt >= Retention {
		l.rotate()
	}
	for sid, s := range l.missing {
		if l.dropNoted(s) || s.dueAt > l.elapsed || len(q.Sids) == maxQuerySize {
			continue
		}
		q.Sids, q.All = append(q.Sids, sid), q.All || s.askAll
		if !slices.Contains(q.Owners, s.Node) {
			q.Owners = append(q.Owners, s.Node)
		}
	}
	return q
}

// Answer answers another node's query.
func (l *Log) Answer(sids []string) *meshpb.SessionAnswer {
	l.mu.Lock()
	defer l.mu.Unlock()
	states := make(map[string]meshpb.SessionAnswer_State)
	for _, sid := range sids {
		switch s := l.sessions[sid]; {
		case s == nil:
			states[sid] = cmp.Or(l.ended[0][sid], l.ended[1][sid])
		case s.room == nil:
			states[sid] = meshpb.SessionAnswer_MISSING
		case l.owns(s):
			states[sid] = meshpb.SessionAnswer_SERVED
		case l.node.Responsive(s.Node):
			states[sid] = meshpb.SessionAnswer_SEEN
		}
	}
	return &meshpb.SessionAnswer{States: states}
}

// Resolve reports the sessions in q that no other node accounts for. answers has an entry for each node that responded.
// complete is true if every node of the cluster did.
func (l *Log) Resolve(q Query, answers map[string]*meshpb.SessionAnswer, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	informed := complete || l.elapsed-l.quorumAt >= reconnectTimeout
	for _, sid := range q.Sids {
		s := l.missing[sid]
		if s == nil || s.dueAt > l.elapsed || l.dropNoted(s) {
			continue
		}
		overdue := l.elapsed-s.missedAt >= IsolationTimeout
		switch settled, wait := l.evaluate(s, answers, overdue); {
		case settled:
			l.forget(s)
		case !wait && !q.All:
			s.askAll = true
			l.save(s)
		case !wait && (informed || overdue):
			l.report(s, s.end)
		default:
			s.dueAt = l.elapsed + queryInterval
		}
	}
}

// evaluate reports whether another node is responsible for a session, or is about to be.
func (l *Log) evaluate(s *session, answers map[string]*meshpb.SessionAnswer, overdue bool) (settled, wait bool) {
	ended := s.end != End{}
	for node, a := range answers {
		switch a.GetStates()[s.Info.Sid] {
		case meshpb.SessionAnswer_LEFT:
			settled = true
		case meshpb.SessionAnswer_ABORTED:
			settled = settled || !s.joined
		case meshpb.SessionAnswer_SERVED: // an owner that has yet to learn of the end may have no standby any more
			settled, wait = settled || !ended || overdue, true
		case meshpb.SessionAnswer_SEEN:
			wait = true
		case meshpb.SessionAnswer_MISSING: // the owner goes first, and then the nodes in the order of their names
			wait = wait || !l.owns(s) && !overdue && (node == s.Node && ended || node < l.node.Self())
		}
	}
	return settled, wait
}
