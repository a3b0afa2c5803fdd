package monthly

import (
	"cmp"
	"slices"
	"time"

	"maille/node/meet/directory"
	"maille/node/quality/connevent"
	"maille/node/quality/sessions/part"
	"maille/node/quality/sessions/verdict"
	"maille/node/room/events"
	"maille/node/signal"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

func (s *Service) ignores(room string) bool {
	return directory.IsTestRoom(room) || s.deps.Config.Current().Usage.Ignores(room)
}

// isMeeting is false for the room of a group, which is part of a meeting.
func isMeeting(room string) bool { return directory.GroupOf(room) == "" }

func (s *Service) observeRoom(e *livekit.WebhookEvent) {
	if room := e.Room.GetName(); e.Event != events.RoomStarted || s.ignores(room) || !isMeeting(room) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.ledger.edit(monthOf(time.Now()))
	if m.meetings++; !s.deps.Config.Current().Usage.Labelled() { // otherwise its participants claim it
		m.label("").Meetings++
	}
}

// arrives reports whether a join starts a participant's stay. A resume, a takeover, a full reconnect and a move to
// another room continue one.
func arrives(j *signal.Join) bool { return !j.Reconnect && j.Claims.Session == nil && !j.Claims.Moved }

func (s *Service) observeConnection(e connevent.Event) {
	j := e.Join
	if e.Kind == connevent.Ended {
		s.rate(e) // even if a reload has excluded its room since
	}
	if j.Claims.ParticipantKind() != livekit.ParticipantInfo_STANDARD || s.ignores(j.Room) {
		return
	}
	s.metrics.observe(e)
	if e.Kind == connevent.Connected && j.Claims.Label != "" && isMeeting(j.Room) {
		s.claim(e)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case e.Kind == connevent.Connected && arrives(j):
		s.countsOf(e).Participants++
	case e.JoinOutcome() == connevent.JoinFailed:
		s.countsOf(e).FailedJoins++
	case e.Kind == connevent.Sampled:
		call := &sessionspb.Session{Totals: s.calls[j]}
		before := roundedSeconds(call.Totals)
		part.Add(call, e.Sample)
		s.calls[j] = call.Totals
		s.countsOf(e).ParticipantSeconds += roundedSeconds(call.Totals) - before
	}
}

func roundedSeconds(t *sessionspb.Totals) int64 { return (t.GetSampledMs() + 500) / 1000 }

// rate counts a call that has ended on this node as poor or not.
func (s *Service) rate(e connevent.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	totals := s.calls[e.Join]
	if totals == nil {
		return
	}
	delete(s.calls, e.Join)
	counts := s.countsOf(e)
	if counts.RatedCalls++; verdict.Poor(totals) {
		counts.PoorCalls++
	}
}

// countsOf returns the counts to which an event adds. It must be called with mu held.
func (s *Service) countsOf(e connevent.Event) *adminpb.UsageLabel {
	c, name := e.Join.Claims, monthOf(e.At)
	counts := s.ledger.edit(name).label(c.Label)
	if c.Label != "" {
		counts.IdentityBits |= identityBit(name, cmp.Or(c.User, c.Identity)) // a user has another identity in each meeting
	}
	return counts
}

// observeDeparture counts phone callers, who have no connection events and no label.
func (s *Service) observeDeparture(d events.Departure) {
	p := d.Participant
	if !d.Joined || p.Kind != livekit.ParticipantInfo_SIP || slices.Contains(p.KindDetails, livekit.ParticipantInfo_FORWARDED) || s.ignores(d.Room) {
		return
	}
	left, continues := d.At(time.Now()), s.ChangesRoom(d.Room, p.Attributes)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ledger.addTime("", time.Unix(cmp.Or(p.JoinedAt, left.Unix()), 0), left)
	if !continues {
		s.ledger.edit(monthOf(left)).label("").Participants++
	}
}
