package events

import (
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// Node is the interface through which a Log uses its node. Its methods must not block or call the Log.
type Node interface {
	Self() string
	// Responsive reports whether a node is responding.
	Responsive(node string) bool
	// Publish, Repeat, Witness, Departed and Carried are the methods of feature.Events.
	Publish(e *livekit.WebhookEvent)
	Repeat(e *livekit.WebhookEvent)
	Witness(e *livekit.WebhookEvent, producer string)
	Departed(d Departure)
	Carried(c Chat)
	// Note returns a session's note with the highest number, or the zero Note. AddNote sends one to all nodes.
	Note(sid string) Note
	AddNote(sid string, n Note)
	// Save stores the argument for Restore on disk, or deletes it if e is nil.
	Save(sid string, e *livekit.WebhookEvent)
}

// Departure is the end of a session. It is reported with participant_left or participant_connection_aborted, which can
// be long after it happened.
type Departure struct {
	Room        string
	Participant *livekit.ParticipantInfo // must not be modified
	Reason      livekit.DisconnectReason
	Joined      bool // the session had connected
	// MissingSince is when the session left the roster, or zero if that is now.
	MissingSince time.Time
}

// At returns when the session left the roster.
func (d Departure) At(now time.Time) time.Time {
	if d.MissingSince.IsZero() {
		return now
	}
	return d.MissingSince
}

// Note records that a session was presumed to have left, if its number is odd, or that this was corrected.
type Note struct {
	Number int
	Author string // a node name
}

func (n Note) left() bool      { return n.Number%2 == 1 }
func (n Note) generation() int { return n.Number / 2 }

const (
	// Retention is how long a node remembers the sessions that it has ended, and so for how long a node can be down and
	// still find out what happened to its own. Undelivered webhooks expire after the same time.
	Retention = time.Hour
	// maxEnded limits each generation of Log.ended to about 5 MiB. Forgetting a session can only cause a duplicate.
	maxEnded = 100_000
	// maxUnpublished limits session.unpublished to twice the tracks of a participant who shares a screen.
	maxUnpublished = 8
)

// Log derives the events of one node. It is safe for concurrent use.
type Log struct {
	node Node

	mu       sync.Mutex          // guards the fields below, and all sessions and Rooms
	sessions map[string]*session // by sid
	missing  map[string]*session // the sessions that are in no roster
	// ended holds the sessions whose end this node has reported without a note, in two generations.
	ended     [2]map[string]meshpb.SessionAnswer_State
	rotatedAt time.Duration
	// elapsed is the time for which this node has been running. It excludes freezes, during which no client could have
	// been seen to resume. All durations named "At" are values of it.
	elapsed  time.Duration
	lastTick time.Time
	quorumAt time.Duration // when this node last had no quorum, or was frozen
}

// session is what backends have been told about a participant.
type session struct {
	*roster.Member
	room     *Room // nil while the session is missing
	roomInfo *livekit.Room
	note     Note

	joined bool
	tracks []*livekit.TrackInfo
	// unpublished holds the sids of the last tracks that this node has unpublished as the owner.
	unpublished []string
	// foreign is true if another process has owned the session, and may have reported more than this node has seen.
	foreign bool
	// awaited holds the sids of the tracks that have not reached the new owner since the takeover at movedAt.
	awaited map[string]bool
	movedAt time.Duration
	// disputed is true if the last Room.Check found the client connected although it was reported as having left.
	disputed bool
	saved    bool
	absence
}

// New returns an empty Log.
func New(node Node) *Log {
	return &Log{
		node: node, sessions: make(map[string]*session), missing: make(map[string]*session),
		ended: [2]map[string]meshpb.SessionAnswer_State{{}, {}},
	}
}

// Restore adds a session that was saved before a restart. savedAt is about when the node stopped.
func (l *Log) Restore(e *livekit.WebhookEvent, savedAt time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.inherit(&roster.Member{Member: &roompb.Member{Info: e.Participant}}, e.Room)
	s.saved = true
	l.miss(s, End{}, savedAt)
}

// inherit adds a session whose events so far were another process's to report.
func (l *Log) inherit(m *roster.Member, room *livekit.Room) *session {
	s := &session{Member: m, roomInfo: room, foreign: true}
	if m.Info.State == livekit.ParticipantInfo_ACTIVE {
		s.joined, s.tracks = true, m.Info.Tracks
	}
	l.sessions[m.Info.Sid] = s
	return s
}

func (l *Log) owns(s *session) bool { return s.Node == l.node.Self() }

// emitter returns the function for the events that a node is responsible for.
func (l *Log) emitter(producer string) func(*livekit.WebhookEvent) {
	if producer == l.node.Self() {
		return l.node.Publish
	}
	return func(e *livekit.WebhookEvent) { l.node.Witness(e, producer) }
}

func (l *Log) readNote(s *session) {
	if n := l.node.Note(s.Info.Sid); n.Number > s.note.Number {
		s.note = n
	}
}

func (l *Log) addNote(s *session) {
	s.note = Note{Number: s.note.Number + 1, Author: l.node.Self()}
	l.node.AddNote(s.Info.Sid, s.note)
}

// retractLeave gives a session new webhook event IDs after a wrong participant_left, so that backends do not discard its
// later events as duplicates.
func (l *Log) retractLeave(s *session) {
	s.emitLeave(End{}.reason(), l.node.Repeat) // or the original could arrive after the correction
	l.addNote(s)
}

func (l *Log) save(s *session) {
	if s.joined {
		info := proto.CloneOf(s.Info)
		info.State, info.Tracks, s.saved = livekit.ParticipantInfo_ACTIVE, s.tracks, true
		l.node.Save(info.Sid, &livekit.WebhookEvent{Participant: info, Room: &livekit.Room{Sid: s.roomInfo.Sid, Name: s.roomInfo.Name}})
	}
}

func (l *Log) unsave(s *session) {
	if s.saved {
		s.saved = false
		l.node.Save(s.Info.Sid, nil)
	}
}

// place moves a session to a room, or to the missing sessions if r is nil.
func (l *Log) place(s *session, r *Room) {
	delete(l.setOf(s), s.Info.Sid)
	s.room = r
	l.setOf(s)[s.Info.Sid] = s
}

func (l *Log) setOf(s *session) map[string]*session {
	if s.room == nil {
		return l.missing
	}
	return s.room.sessions
}

func (l *Log) forget(s *session) {
	l.unsave(s)
	delete(l.setOf(s), s.Info.Sid)
	delete(l.sessions, s.Info.Sid)
}

// report publishes the end of a session and forgets it.
func (l *Log) report(s *session, end End) {
	l.readNote(s)
	// The owner's participant_joined may be lost, or may arrive late. A repeat with the same ID keeps the order.
	if s.foreign && !s.joined || !l.owns(s) && s.young || s.note.generation() > 0 {
		s.joined = true
		s.emitJoin(l.node.Repeat)
	}
	switch {
	case !s.joined:
		l.remember(s, meshpb.SessionAnswer_ABORTED)
	case end.Certain && l.owns(s):
		l.remember(s, meshpb.SessionAnswer_LEFT)
		// If this node fails before the client or a peer learns of a move, the session continues elsewhere, but the queued
		// webhook is still delivered after the restart.
		if end.Reason == livekit.DisconnectReason_MIGRATION && !s.note.left() {
			l.addNote(s)
		}
	case !s.note.left():
		l.addNote(s)
	}
	s.emitLeave(end.reason(), l.node.Publish)
	d := Departure{Room: s.roomInfo.GetName(), Participant: s.Info, Reason: end.reason(), Joined: s.joined}
	if s.room == nil {
		d.MissingSince = s.since
	}
	l.node.Departed(d)
	l.forget(s)
}

func (l *Log) remember(s *session, state meshpb.SessionAnswer_State) {
	if len(l.ended[0]) >= maxEnded {
		l.rotate()
	}
	l.ended[0][s.Info.Sid] = state
}

func (l *Log) rotate() {
	l.ended, l.rotatedAt = [2]map[string]meshpb.SessionAnswer_State{{}, l.ended[0]}, l.elapsed
}
