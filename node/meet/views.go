package meet

import (
	"slices"
	"strconv"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// meetingView is a meeting as the page receives it.
type meetingView struct {
	ID         string          `json:"id"`
	Title      string          `json:"title"`
	Access     string          `json:"access"`
	Path       string          `json:"path"`
	Created    time.Time       `json:"created"`
	Expires    time.Time       `json:"expires"`
	DialIn     *dialInView     `json:"dial_in"`
	Role       rights.Role     `json:"role"`
	HostPath   string          `json:"host_path,omitempty"`
	Pass       string          `json:"pass,omitempty"`
	Schedule   *scheduleView   `json:"schedule,omitempty"`
	Next       *occurrenceView `json:"next"`
	Attendance bool            `json:"attendance"`
	Encrypted  bool            `json:"encrypted"`
	presetsView
	// Colleague, Listens, Admitted, Held, User and Owner describe the caller. Only hosts get the last three fields.
	Colleague  bool                     `json:"colleague"`
	Listens    bool                     `json:"listens,omitempty"` // in a webinar, without the floor
	Admitted   bool                     `json:"admitted,omitempty"`
	Held       bool                     `json:"held,omitempty"`
	User       string                   `json:"user,omitempty"`
	Owner      bool                     `json:"owns"`
	Hosts      []userView               `json:"hosts,omitempty"`
	HostLink   bool                     `json:"host_link,omitempty"`
	Exceptions map[string]exceptionView `json:"exceptions,omitzero"`
}

type dialInView struct {
	Number string `json:"number"`
	PIN    string `json:"pin"`
}

func (s *Service) view(m *meetpb.Meeting, role rights.Role) *meetingView {
	v := &meetingView{
		ID: m.Id, Title: m.Title, Access: directory.AccessName(m.Access), Path: guestPath(m), Role: role,
		Created: time.Unix(m.CreatedS, 0).UTC(), Expires: time.Unix(s.api.Directory.Expiry(m), 0).UTC(),
		Next: nextOf(m, s.api.Now()), Attendance: m.Attendance, Encrypted: directory.Encrypted(m.Id),
		presetsView: presetsOf(s.api.Decisions.Controls(m)),
	}
	if m.Schedule != nil {
		v.Schedule = new(scheduleOf(m))
	}
	if s.admission.TakesCalls(m) {
		v.DialIn = &dialInView{s.cfg.DialInNumber, directory.PIN(m)}
	}
	return v
}

// viewFor returns the view for the caller of a meeting's route. m may be newer than c.Meeting.
func (s *Service) viewFor(c *webapi.Call, m *meetpb.Meeting) *meetingView {
	if m != c.Meeting {
		c.Meeting, c.Standing = m, s.api.Decisions.Standing(m, c.Pass.Attendee)
	}
	v := s.view(m, c.Role())
	v.Colleague, v.User, v.Owner = c.Proof.Colleague, c.Pass.User, c.Standing.Owner
	v.Listens = !c.Controls.MayPublish(c.Standing)
	verdict := c.Controls.Decide(c.Standing, c.Proof, s.api.Now())
	v.Admitted, v.Held = verdict == rights.Admitted, verdict == rights.Held
	if v.Role == rights.Host {
		v.HostLink, v.Exceptions = m.Owner == "", exceptionsOf(m)
		if directory.HasAccount(m) {
			v.Hosts = s.hostViews(m)
		}
	}
	return v
}

// open describes a meeting to a visitor who has not joined yet.
func (s *Service) open(c *webapi.Call) (any, error) {
	v := s.viewFor(c, c.Meeting)
	v.Pass = c.Pass.Sign(c.Meeting)
	return v, nil
}

// state returns what the page cannot learn from the room. It reads only this node's memory, because hosts poll it.
func (s *Service) state(c *webapi.Call) (any, error) {
	waiting, removed, decided := []admission.Visitor{}, []admission.Visitor{}, c.Controls
	if c.Role().Moderates() {
		held, gone := s.controls.Absent(decided)
		waiting, removed = append(append(waiting, held...), s.admission.Knocking(decided)...), append(removed, gone...)
	}
	egress := s.opts.Recordings(&livekit.ListEgressRequest{RoomName: c.Room}).GetItems()
	isRecording := func(info *livekit.EgressInfo) bool {
		return recordings.Running(info) && !recordings.OnlyStreams(info)
	}
	state := map[string]any{
		"meeting": s.viewFor(c, c.Meeting), "waiting": waiting, "removed": removed, "screening": decided.Screens(),
		"locked": decided.InForce(decided.Lock), "screen_share": decided.MayShare(rights.Standing{}),
		"webinar": decided.InForce(decided.Webinar), "chat_history": decided.InForce(decided.Chat),
		"chat": decided.ChatMode(), "interrupted_recording": recordings.Interrupted(egress),
		"private_chat": decided.AllowsPrivateChat(),
		"recording":    slices.ContainsFunc(egress, isRecording), "stream": s.streams.Describe(c, egress),
	}
	// Only the settings screen asks for these, which cost too much for every page of a call.
	if n, err := strconv.Atoi(c.R.URL.Query().Get("occurrences")); err == nil && c.Role() == rights.Host {
		state["occurrences"] = upcomingOf(c.Meeting, s.api.Now(), n)
		state["participants"] = s.countParticipants(decided)
	}
	return state, nil
}

func (s *Service) countParticipants(c rights.Controls) int {
	identities := make(map[string]bool)
	for _, session := range s.api.Decisions.Sessions(c) {
		if session.MissingMs == 0 {
			identities[session.Identity] = true
		}
	}
	return len(identities)
}
