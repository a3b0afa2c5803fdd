// Package attendance keeps the attendance lists of meetings. It also renames participants (rename.go), because a list
// must have each name under which they took part.
package attendance

import (
	"cmp"
	"crypto/rand"
	"log/slog"
	"slices"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/leaky"
)

const day = 24 * time.Hour

// visitKind has an entry for each session, which lasts as long as a recording.
var visitKind = store.Kind{
	Name: "attendance lists", Prefix: "meet/visit/", MaxEntries: 500_000, MaxBytes: 64 << 20, Life: day,
}

const (
	// visitLimit is the number of sessions in one meeting's list.
	visitLimit = 10_000
	// formerNameLimit covers a few corrections, and keeps a visit with the longest names below 2 kB.
	formerNameLimit = 5
	// gapKey replaces the sid in the key of an entry that says that sessions are missing.
	gapKey = "/gap"
)

// visitRow is keyed by the meeting and the session's sid.
type visitRow = store.Row[*meetpb.Visit]

// Options holds what the package needs from the node.
type Options struct {
	Log   *slog.Logger
	Store *store.Store
	// Now returns this node's time.
	Now func() time.Time
	// Retention is how long a list is kept.
	Retention time.Duration
}

// Service is safe for concurrent use.
type Service struct {
	api        *webapi.Router
	opts       Options
	rooms      webapi.Rooms
	visits     *store.Table[*meetpb.Visit]
	heartbeats *store.Table[*meetpb.Heartbeat]
	renames    leaky.Keyed
	run        string // tells this process's heartbeats from those before a crash
}

// New declares the tables.
func New(rt *webapi.Router, rooms webapi.Rooms, o Options) *Service {
	byMeeting := func(v *meetpb.Visit) []string { return []string{v.Meeting} }
	return &Service{
		api: rt, opts: o, rooms: rooms, run: rand.Text(),
		renames:    leaky.Keyed{Rate: renameRate, Burst: renameBurst, MaxKeys: webapi.LimiterSize},
		visits:     store.NewTable(o.Store, visitKind, byMeeting),
		heartbeats: store.NewTable[*meetpb.Heartbeat](o.Store, heartbeatKind, nil),
	}
}

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("POST /name", s.rename)
	s.api.Meeting("GET /attendance", s.list)
	s.api.Meeting("DELETE /attendance", func(c *webapi.Call) (any, error) {
		return nil, s.EraseMeeting(c.Meeting.Id)
	})
}

// Exists reports whether a meeting has a list.
func (s *Service) Exists(id string) bool { return s.visits.Count(id) > 0 }

// Note is called when a participant joins or is renamed, and again with the Unix time at which they have left.
func (s *Service) Note(id string, p *livekit.ParticipantInfo, leftS int64) {
	if p.Attributes[livekit.AttendanceAttribute] == "" || s.api.Directory.Deleted(id) {
		return
	}
	seat, _ := credentials.SeatOf(p.Attributes)
	key, visit := id+"/"+p.Sid, &meetpb.Visit{
		Meeting: id, Attendee: string(seat.LastingAttendee()), Name: listedName(p), JoinedS: p.JoinedAt, LeftS: leftS,
	}
	old, known := s.visits.Get(key)
	visit.FormerNames = formerNames(old, visit.Name)
	if m := s.api.Directory.Get(id); m != nil {
		if !known && s.api.Checker.OfSeat(m, seat).Revoked { // an erasure has overtaken the departure that it caused
			return
		}
		visit.User = cmp.Or(old.GetUser(), signin.UserOf(seat.Session(m)))
	}
	if !known && s.visits.Count(id) >= visitLimit {
		key, visit = id+gapKey, new(meetpb.Visit)
	}
	if err := s.visits.PutFor(key, visit, s.opts.Retention); err != nil {
		s.opts.Log.Warn("a participant is missing from an attendance list", "meeting", id, "err", err)
	}
}

// listedName keeps a caller's digits, which show whom a host has named. A guest's mark is in Visit.Attendee.
func listedName(p *livekit.ParticipantInfo) string {
	if p.Kind == livekit.ParticipantInfo_SIP {
		return p.Name
	}
	return cmp.Or(p.Attributes[livekit.NameAttribute], p.Name)
}

// formerNames returns those of a visit, which may be nil, once it has a name. Beyond the limit it keeps the first,
// under which the participant was admitted, and the latest ones.
func formerNames(old *meetpb.Visit, name string) []string {
	former := slices.DeleteFunc(append(slices.Clone(old.GetFormerNames()), old.GetName()), func(other string) bool {
		return other == "" || other == name
	})
	if excess := len(former) - formerNameLimit; excess > 0 {
		return slices.Delete(former, 1, 1+excess)
	}
	return former
}

func (s *Service) list(c *webapi.Call) (any, error) {
	visits := []*meetpb.Visit{}
	for _, row := range s.completed(c.Ctx, c.Meeting.Id, s.visits.Find(c.Meeting.Id)) {
		visits = append(visits, row.Value)
	}
	pseudonymize(visits)
	_, incomplete := s.visits.Get(c.Meeting.Id + gapKey)
	s.api.Audit(c, "GET /attendance", nil)
	return map[string]any{"visits": visits, "incomplete": incomplete}, nil
}

// pseudonymize removes the user IDs, and gives all visits of a user one pseudonym. v1.4.0 stored a new one after each
// revocation of the link.
func pseudonymize(visits []*meetpb.Visit) {
	first := make(map[string]rights.Attendee)
	for _, v := range visits {
		if v.User == "" {
			continue
		}
		attendee := rights.Attendee(v.Attendee)
		first[v.User] = cmp.Or(first[v.User], attendee)
		v.Attendee, v.User = string(first[v.User].As(attendee.Kind())), ""
	}
}
