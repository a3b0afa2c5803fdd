package events

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
)

// Roster is the part of roster.Roster that a Room reads.
type Roster interface {
	Tombstone(sid string) *roompb.Tombstone
	Tombstones() iter.Seq[*roompb.Tombstone]
}

// Room passes the sessions of one room to a Log. Only the room's loop may call it.
type Room struct {
	log      *Log
	roster   Roster
	sessions map[string]*session // by sid
	departed map[string]bool     // the sids of the tombstones that the Log has seen
}

// Room returns the Room for a roster.
func (l *Log) Room(members Roster) *Room {
	return &Room{log: l, roster: members, sessions: make(map[string]*session), departed: make(map[string]bool)}
}

// Changes emits the events for roster changes. info describes the room after them.
func (r *Room) Changes(changes []roster.Change, info *livekit.Room, now time.Time) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	for _, c := range changes {
		if c.Old != nil && (c.New == nil || c.New.Info.Sid != c.Old.Info.Sid) {
			if s := r.sessions[c.Old.Info.Sid]; s != nil {
				s.roomInfo, r.departed[s.Info.Sid] = info, true
				r.remove(s, r.endOf(c), now)
			}
		}
		if c.New != nil {
			r.update(r.sessionOf(c.New, info, now), c.New, info)
		}
	}
}

// endOf returns why c.Old has left the roster.
func (r *Room) endOf(c roster.Change) End {
	switch t := r.roster.Tombstone(c.Old.Info.Sid); {
	case t.GetEnded():
		end := endIn(t)
		if t.Node != c.Old.Node { // a later owner has ended it, and knows whether it was reported
			end.Certain = false
		}
		return end
	case c.New != nil && c.Old.LosesTo(c.New):
		return End{Reason: livekit.DisconnectReason_DUPLICATE_IDENTITY, Certain: true}
	case roster.Ends(c.Reason):
		return endIn(&roompb.Tombstone{Member: c.Old.Member, Reason: c.Reason})
	}
	return End{}
}

// endIn returns the end in a tombstone. A timeout or a broken transport is not certain, because an owner sees the same
// when its client has resumed on a node that it cannot reach.
func endIn(t *roompb.Tombstone) End {
	switch t.Reason {
	case livekit.DisconnectReason_CLIENT_INITIATED, livekit.DisconnectReason_DUPLICATE_IDENTITY,
		livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.DisconnectReason_ROOM_DELETED:
		return End{Reason: t.Reason, Certain: true}
	}
	// A member without a history has no client, and cannot resume.
	return End{Reason: t.Reason, Certain: t.MoveToken != "" || t.Member.History == nil}
}

func (r *Room) remove(s *session, end End, now time.Time) {
	l := r.log
	// Other nodes end a session for these reasons without its owner.
	imposed := end.Reason == livekit.DisconnectReason_DUPLICATE_IDENTITY || end.Reason == livekit.DisconnectReason_PARTICIPANT_REMOVED
	// A leave request or a move shows that the session had outlived an earlier report of its end.
	outlived := end.Reason == livekit.DisconnectReason_CLIENT_INITIATED || end.Reason == livekit.DisconnectReason_MIGRATION
	if l.readNote(s); l.owns(s) && outlived && end.Certain && s.joined && s.note.left() {
		l.retractLeave(s)
	}
	switch {
	case l.owns(s) && (end.Certain || end.Reason == livekit.DisconnectReason_SERVER_SHUTDOWN):
		l.report(s, end)
	case end.Certain && !imposed && (l.node.Responsive(s.Node) || s.History == nil):
		s.emitLeave(end.Reason, l.emitter(s.Node))
		l.forget(s)
	default:
		l.miss(s, end, now)
	}
}

// sessionOf returns the session of a roster entry, and adds it if necessary.
func (r *Room) sessionOf(m *roster.Member, info *livekit.Room, now time.Time) *session {
	l, sid := r.log, m.Info.Sid
	s := l.sessions[sid]
	if s != nil {
		return s
	}
	l.reportReplaced(m, info.Name)
	switch own, prior := m.Node == l.node.Self(), r.roster.Tombstone(sid); {
	case !own && !isYoung(m, now):
		s = l.inherit(m, info)
	case own && prior != nil && prior.Node != m.Node:
		s = l.inherit(&roster.Member{Node: prior.Node, Member: prior.Member}, info)
		if l.readNote(s); s.joined && isYoung(m, now) {
			s.emitJoin(l.emitter(prior.Node))
		}
	default:
		s = &session{Member: m}
		l.sessions[sid] = s
	}
	if l.readNote(s); cmp.Or(l.ended[0][sid], l.ended[1][sid]) == meshpb.SessionAnswer_LEFT && !s.note.left() {
		l.addNote(s) // the end that this node reported was not final after all
	}
	delete(l.ended[0], sid)
	delete(l.ended[1], sid)
	return s
}

func isYoung(m *roster.Member, now time.Time) bool {
	return now.Sub(time.UnixMilli(m.Info.JoinedAtMs)) < RepeatWindow
}

// update emits the events that take a session to the state m.
func (r *Room) update(s *session, m *roster.Member, info *livekit.Room) {
	l, before := r.log, s.Member
	l.place(s, r)
	l.readNote(s)
	s.Member, s.roomInfo, s.absence = m, info, absence{}
	s.foreign = s.foreign || !l.owns(s)
	if m.Node != before.Node || m.JoinedNs != before.JoinedNs {
		s.awaited, s.movedAt = make(map[string]bool), l.elapsed
		for _, t := range s.tracks {
			s.awaited[t.Sid] = true
		}
	}
	emitter, changed := l.emitter(m.Node), false
	emit := func(e *livekit.WebhookEvent) {
		changed = true
		emitter(e)
		switch {
		case e.Event == TrackUnpublished && l.owns(s):
			s.unpublished = append(s.unpublished[max(0, len(s.unpublished)+1-maxUnpublished):], e.Track.Sid)
		case e.Event == TrackPublished && !l.owns(s) && slices.Contains(s.unpublished, e.Track.Sid) && !s.note.left():
			l.addNote(s) // this node was a stale owner, and only new IDs can restore the track
		}
	}
	if !s.joined && m.Info.State == livekit.ParticipantInfo_ACTIVE {
		s.joined = true
		emit(s.event(Joined, nil))
	}
	if !proto.Equal(before.Info.Permission, m.Info.Permission) {
		e := s.event(GrantsChanged, nil)
		e.Id = ID(GrantsChanged, fmt.Sprint(m.Info.Sid, m.Version)) // include the version, since grants can change repeatedly
		emit(e)
	}
	if s.joined { // the publisher's transport can connect before the one that makes the participant active
		s.updateTracks(emit)
	}
	if !l.owns(s) {
		l.unsave(s)
	} else if changed || !s.saved {
		l.save(s)
	}
}

// updateTracks emits the events for the difference between the reported tracks and the current ones.
func (s *session) updateTracks(emit func(*livekit.WebhookEvent)) {
	before := s.tracks
	s.tracks = slices.Clip(s.Info.Tracks)
	for _, t := range s.Info.Tracks {
		if delete(s.awaited, t.Sid); !hasTrack(before, t.Sid) {
			emit(s.event(TrackPublished, t))
		}
	}
	for _, t := range before {
		if s.awaited[t.Sid] {
			s.tracks = append(s.tracks, t)
		} else if !hasTrack(s.Info.Tracks, t.Sid) {
			emit(s.event(TrackUnpublished, t))
		}
	}
}

// Aborted reports the end of a local session that was never in the roster. It is no Departure, because no other
// participant could see that the client was there.
func (r *Room) Aborted(m *roster.Member, reason livekit.DisconnectReason, info *livekit.Room) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	r.departed[m.Info.Sid] = true
	s := &session{Member: m, roomInfo: info}
	r.log.remember(s, meshpb.SessionAnswer_ABORTED)
	s.emitLeave(End{Reason: reason}.reason(), r.log.node.Publish)
}

// Dropped adds a track that a session had on a failed node and has not brought along, so that Check reports its end.
func (r *Room) Dropped(sid string, track *livekit.TrackInfo) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	s := r.sessions[sid]
	if s == nil || hasTrack(s.tracks, track.Sid) {
		return
	}
	if s.awaited == nil {
		s.awaited, s.movedAt = make(map[string]bool), r.log.elapsed
	}
	s.tracks, s.awaited[track.Sid] = append(slices.Clip(s.tracks), track), true
}

func hasTrack(list []*livekit.TrackInfo, sid string) bool {
	return slices.ContainsFunc(list, func(t *livekit.TrackInfo) bool { return t.Sid == sid })
}

// Check emits the events that no roster change causes. Call it every few seconds. connected reports whether a local
// participant is in contact with this node.
func (r *Room) Check(connected func(identity string) bool, info *livekit.Room, now time.Time) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	r.readTombstones(info, now)
	for _, s := range r.sessions {
		if len(s.awaited) > 0 && l.elapsed-s.movedAt >= ResumeTimeout {
			s.awaited = nil
			l.readNote(s)
			s.updateTracks(l.node.Repeat) // the new owner may never have known these tracks
		}
		if !l.owns(s) {
			continue
		}
		// It takes two checks, because a node that has just woken up has not noticed yet that its clients are gone.
		l.readNote(s)
		again := s.disputed
		if s.disputed = s.joined && s.note.left() && connected(s.Info.Identity); s.disputed && again {
			l.retractLeave(s)
			s.roomInfo, s.disputed = info, false
			s.emitJoin(l.node.Repeat)
		}
	}
}

// readTombstones adds the missing sessions that this node knows only from other nodes, and updates why they ended.
func (r *Room) readTombstones(info *livekit.Room, now time.Time) {
	l, seen := r.log, r.departed
	r.departed = make(map[string]bool, len(seen))
	for t := range r.roster.Tombstones() {
		sid := t.Member.Info.Sid
		r.departed[sid] = true
		if s := l.missing[sid]; s != nil && t.Ended && s.end == (End{}) {
			l.miss(s, End{Reason: t.Reason}, now)
		} else if l.sessions[sid] == nil && !seen[sid] && !t.Ended {
			l.miss(l.inherit(&roster.Member{Node: t.Node, Member: t.Member}, info), End{}, now)
		}
	}
}

// Close leaves the remaining sessions to the Log. Call it after the local participants have been removed.
func (r *Room) Close(reason livekit.DisconnectReason, info *livekit.Room, now time.Time) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	r.readTombstones(info, now)
	for _, s := range r.sessions {
		switch {
		case l.owns(s):
			l.report(s, End{Reason: reason, Certain: s.History == nil})
		case reason == livekit.DisconnectReason_SERVER_SHUTDOWN && l.node.Responsive(s.Node):
			l.forget(s) // its owner finds another standby
		case reason == livekit.DisconnectReason_ROOM_DELETED || l.node.Responsive(s.Node):
			l.miss(s, End{Reason: reason}, now)
		default:
			l.miss(s, End{}, now)
		}
	}
}
