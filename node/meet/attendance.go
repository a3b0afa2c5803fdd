package meet

import (
	"cmp"
	"time"

	"maille/node/room/events"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// visitKind has an entry for each session, which lasts as long as a recording.
var visitKind = store.Kind{Name: "attendance lists", Prefix: "meet/visit/", MaxEntries: 500_000, MaxBytes: 64 << 20, Life: day}

const (
	// visitLimit is the number of sessions in one meeting's list.
	visitLimit = 10_000
	// listedAttribute marks a participant to whom the attendance list was announced. No other is listed.
	listedAttribute = "maille.attendance"
	// gapKey replaces the sid in the key of an entry that says that sessions are missing.
	gapKey = "/gap"
)

func openVisits(s *store.Store) *store.Table[*meetpb.Visit] {
	return store.NewTable(s, visitKind, func(v *meetpb.Visit) []string { return []string{v.Meeting} })
}

// noteVisit is called when a participant joins or leaves.
func (s *Service) noteVisit(id string, e *livekit.WebhookEvent) {
	p := e.Participant
	if p.GetAttributes()[listedAttribute] == "" || s.directory.Deleted(id) {
		return
	}
	seat, _ := seatOf(p.Attributes)
	key, visit := id+"/"+p.Sid, &meetpb.Visit{Meeting: id, Attendee: string(seat.attendee), Name: cmp.Or(p.Attributes[nameAttribute], p.Name), JoinedS: p.JoinedAt}
	if e.Event == events.Left {
		visit.LeftS = s.now().Unix()
	}
	if _, known := s.visits.Get(key); !known && s.visits.Count(id) >= visitLimit {
		key, visit = id+gapKey, new(meetpb.Visit)
	}
	if err := s.visits.PutFor(key, visit, time.Duration(s.cfg.RecordingRetentionDays)*day); err != nil {
		s.deps.Log.Warn("a participant is missing from an attendance list", "room", e.Room.Name, "err", err)
	}
}

func (s *Service) listAttendance(c *call) (any, error) {
	if err := s.limitAction(c); err != nil {
		return nil, err
	}
	visits := []*meetpb.Visit{}
	for _, row := range s.visits.Find(c.meeting.Id) {
		visits = append(visits, row.Value)
	}
	_, incomplete := s.visits.Get(c.meeting.Id + gapKey)
	s.audit(c, "GET /attendance", nil)
	return map[string]any{"visits": visits, "incomplete": incomplete}, nil
}

func (s *Service) deleteAttendance(c *call) (any, error) {
	s.eraseAttendance(c.meeting.Id)
	return nil, nil
}

func (s *Service) eraseAttendance(id string) {
	for _, row := range s.visits.List(id + "/") {
		s.visits.Delete(row.ID)
	}
}
