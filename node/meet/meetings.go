package meet

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"maille/node/api"
	"maille/node/meet/activity"
	"maille/node/meet/calendar"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// This file has the life cycle of a meeting, which owners (owner.go) and operators (operator.go) share.

const (
	day = 24 * time.Hour
	// expirySlack is added to a meeting's lifetime, so that using it costs at most one Raft write in that period.
	expirySlack = day
	// overrunSlack does the same for an appointment that is in use after its end.
	overrunSlack = time.Hour
	// scrubInterval is the longest time for which data that has expired, or a deleted meeting, stays on the disks.
	scrubInterval = day
)

func (s *Service) parseAccess(name string) (meetpb.Access, error) {
	value, ok := meetpb.Access_value[strings.ToUpper(name)]
	switch access := meetpb.Access(value); {
	case !ok:
		return 0, webapi.Invalid("access must be waiting_room, colleagues, signed_in or link")
	case (access == meetpb.Access_SIGNED_IN || access == meetpb.Access_COLLEAGUES) && s.cfg.OIDC.Issuer == "":
		return 0, webapi.Invalid("access %s requires an identity provider; set meetings.oidc.issuer", name)
	default:
		return access, nil
	}
}

// IssuesTokens reports whether the service issues the tokens of a participant, which then last only minutes.
func IssuesTokens(room, identity string) bool {
	_, isMeeting := directory.MeetingID(room)
	return isMeeting && credentials.ParseAttendee(identity) != ""
}

func guestPath(m *meetpb.Meeting) string { return HomePath + m.Id + "/" + directory.LinkKey(m) }

// hostPath has the host key in the fragment, which browsers send to no server or proxy log.
func hostPath(m *meetpb.Meeting) string { return guestPath(m) + "#host=" + directory.HostKey(m) }

// expiry returns when a meeting that is used now expires: its lifetime starts after the occurrences that it must reach.
func (s *Service) expiry(m *meetpb.Meeting) time.Time {
	from := time.Now()
	if series, err := calendar.Parse(m.Schedule); err == nil {
		from = series.Horizon(from)
	}
	return from.Add(s.linkLife())
}

// creation has the fields that every request to create a meeting takes.
type creation struct {
	Title, Access string
	Encrypted     bool
}

// create completes and stores a meeting of which only the hosts, the presets and the date are known.
func (s *Service) create(ctx context.Context, m *meetpb.Meeting, q creation) (_ *meetpb.Meeting, err error) {
	m.Id = directory.NewID(m.Owner, q.Encrypted)
	m.CreatedS, m.ExpiresS = time.Now().Unix(), s.expiry(m).Add(expirySlack).Unix()
	if m.Title, err = webapi.CleanText("title", q.Title, webapi.TitleLimit); err != nil {
		return nil, err
	}
	if m.Access, err = s.parseAccess(cmp.Or(q.Access, directory.AccessName(meetpb.Access_WAITING_ROOM))); err != nil {
		return nil, err
	}
	if q.Encrypted {
		if err := checkEncryptable(m.Webinar, m.ChatHistory); err != nil {
			return nil, err
		}
	}
	if err := s.api.Directory.Create(ctx, m, int(s.cfg.PerUser)); err != nil {
		return nil, err
	}
	s.api.Metrics.Count(webapi.EventCreated)
	return m, nil
}

// revoke also returns the meeting with an error, if its link is revoked but a call may continue.
func (s *Service) revoke(ctx context.Context, old *meetpb.Meeting) (*meetpb.Meeting, error) {
	m, err := s.api.Directory.Revoke(ctx, old)
	if err != nil {
		return nil, err
	}
	return m, s.endRounds(ctx, m.Id, m.Round)
}

func (s *Service) remove(ctx context.Context, m *meetpb.Meeting) error {
	if err := s.api.Directory.Delete(ctx, m); err != nil {
		return err
	}
	err := s.endRounds(ctx, m.Id, afterAllRounds)
	for _, a := range s.activities {
		err = cmp.Or(a.EraseMeeting(m.Id), err)
	}
	return err
}

// endActivities is called for each room that closes, and reports whether any activity has leftovers.
func (s *Service) endActivities(room string) (leftovers bool) {
	for _, a := range s.activities {
		leftovers = a.End(room) || leftovers
	}
	return leftovers
}

// closeRooms releases the decisions of a round that is over, disconnects its participants, and reports whether it
// could. If not, their own nodes disconnect them.
func (s *Service) closeRooms(ctx context.Context, id string) bool {
	s.api.Decisions.Release(id, s.api.Directory.Get(id))
	closed := true
	for _, room := range slices.Backward(s.api.RoomsOf(id)) { // the main room is last, because its host waits for that
		s.endActivities(room)
		_, err := api.DeleteRoom.Call(ctx, s.deps.Call, &livekit.DeleteRoomRequest{Room: room})
		closed = closed && webapi.UnlessGone(err) == nil
	}
	return closed
}

// hasRecords reports whether a meeting has files, results or an attendance list, which would be lost with it.
func (s *Service) hasRecords(id string) bool {
	return slices.ContainsFunc(s.activities, func(a activity.Activity) bool { return a.DelaysExpiry(id) })
}

// occupied is controls.Options.Occupied.
func (s *Service) occupied(ctx context.Context, m *meetpb.Meeting, room string, local []webapi.Occupant) error {
	err := s.attendance.Beat(m.Id, room, local)
	if len(local) == 0 {
		return err
	}
	return cmp.Or(s.postponeExpiry(ctx, m), s.councils.NoteArrivals(ctx, m, local), err)
}

// postponeExpiry is called while a meeting has participants.
func (s *Service) postponeExpiry(ctx context.Context, m *meetpb.Meeting) error {
	expiry, now := s.expiry(m), time.Now()
	overruns := func(m *meetpb.Meeting) bool { return m.AppointmentEndS != 0 && m.AppointmentEndS < now.Unix() }
	if m.ExpiresS >= expiry.Unix() && !overruns(m) || !s.deps.Raft.Quorum() {
		return nil
	}
	_, err := s.api.Directory.Update(ctx, m, func(m *meetpb.Meeting) {
		m.ExpiresS = max(m.ExpiresS, expiry.Add(expirySlack).Unix())
		if overruns(m) {
			m.AppointmentEndS = now.Add(overrunSlack).Unix()
		}
	})
	return err
}

func (s *Service) purge(now time.Time) {
	d := &s.deps
	if !d.Raft.IsLeader() || s.api.Directory.Empty() {
		return
	}
	if err := s.api.Directory.Purge(s.ctx, now); err != nil {
		d.Log.Info("expired meetings not erased yet", "err", err)
	}
	// A rolling upgrade or a restart is a bad moment to truncate the log.
	if now.Sub(d.Store.Scrubbed()) >= scrubInterval && now.Sub(s.started) >= time.Hour {
		d.Store.Scrub()
	}
}
