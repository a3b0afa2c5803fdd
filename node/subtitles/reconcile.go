package subtitles

import (
	"cmp"
	"slices"
	"time"

	"maille/node/blob"
	"maille/node/room"
	meshpb "maille/proto/mesh"
	transcribepb "maille/proto/transcribe"
)

// reconcileInterval is how soon a node follows a change of the dispatches, or starts transcribing a room that has moved to it.
const reconcileInterval = 200 * time.Millisecond

// reconcile starts a session for each room on this node that needs one. Sessions end by themselves.
func (s *Service) reconcile() {
	for _, r := range s.parts.Rooms() {
		s.markViewed(r)
		if s.hasSession(r) {
			continue
		}
		if a, ok := s.assignmentOf(r.Name(), r.Sid(), s.unwatched(r)); ok {
			s.startSession(r, a)
		}
	}
}

func (s *Service) hasSession(r *room.Room) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sessions[r] != nil
}

// assignment is a room's request, with the defaults of this node.
type assignment struct {
	request
	record  *meshpb.Room
	regions []string
	// recognizer is nil if the room's region limit excludes this node or all speech servers.
	recognizer *recognizer
}

// assignmentOf returns false if the room has ended or is not transcribed. unwatched omits the dispatches that follow viewers.
func (s *Service) assignmentOf(name, sid string, unwatched bool) (a assignment, ok bool) {
	record := s.deps.Raft.State().Room(name)
	if record == nil || record.Sid != sid {
		return a, false
	}
	dispatches := s.agent.Dispatches(record)
	if unwatched {
		dispatches = slices.DeleteFunc(dispatches, followsViewers)
	}
	if len(dispatches) == 0 {
		return a, false
	}
	a = assignment{request: combine(dispatches), record: record, regions: record.Settings.GetAllowedRegions()}
	a.Language = cmp.Or(a.Language, s.cfg.Language)
	if blob.Within(a.regions, s.region) {
		a.recognizer = s.recognizers[s.cfg.URLFor(s.region, a.regions)]
	}
	return a, true
}

// header describes the transcript of an assignment that has one.
func (a assignment) header(now time.Time) *transcribepb.Header {
	return &transcribepb.Header{
		Id: a.transcriptID(), Room: a.record.Name, RoomSid: a.record.Sid, Regions: a.regions, Language: a.Language, Minutes: a.Minutes,
		StartedMs: time.Unix(0, a.owner.State.GetCreatedAt()).UnixMilli(), UpdatedMs: now.UnixMilli(),
	}
}

// Running returns the current header of a transcript, or nil if it has ended.
func (s *Service) Running(h *transcribepb.Header) *transcribepb.Header {
	if a, ok := s.assignmentOf(h.Room, h.RoomSid, false); ok && a.transcriptID() == h.Id {
		return a.header(s.now())
	}
	return nil
}
