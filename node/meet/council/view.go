package council

import (
	"strconv"
	"strings"

	"maille/node/meet/council/procedure"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// view is the response to GET /council.
type view struct {
	Rules   RulesView    `json:"rules"`
	Members []memberView `json:"members"`
	// ListVersion is only for hosts, who can replace the list.
	ListVersion string `json:"list_version,omitempty"`
	// Others are the participants who are no members.
	Others     []ParticipantView    `json:"others"`
	Attendance procedure.Attendance `json:"attendance"`
	// Incomplete is true if a room has not listed its participants.
	Incomplete bool `json:"incomplete,omitempty"`
}

type memberView struct {
	ID   uint32 `json:"id"`
	Name string `json:"name"`
	// Address is only for hosts, who have entered it.
	Address     string           `json:"address,omitempty"`
	Status      procedure.Status `json:"status"`
	Participant *ParticipantView `json:"participant,omitempty"`
	Matched     bool             `json:"matched,omitempty"`
	// Suggested is a participant whose name fits the member's.
	Suggested  *ParticipantView   `json:"suggested,omitempty"`
	InRoom     bool               `json:"in_room,omitempty"`
	Holder     uint32             `json:"holder,omitempty"`
	Obstacle   procedure.Obstacle `json:"obstacle,omitempty"`
	ProxyEnded bool               `json:"proxy_ended,omitempty"`
}

// ParticipantView is a participant in the API.
type ParticipantView struct {
	ID   rights.Attendee `json:"id"`
	Name string          `json:"name"`
	// Kind is what the person has proved. A guest or a caller can return as someone else.
	Kind rights.Role `json:"kind"`
}

// Describe returns a participant for the API.
func Describe(p procedure.Participant) ParticipantView {
	return ParticipantView{p.ID, p.Name, p.ID.Kind()}
}

// show returns the roll and the quorum that a vote would have now. The parameter "not_taking_part" has the IDs of
// members, separated by commas.
func (s *Service) show(c *webapi.Call) (any, error) {
	notTakingPart, err := parseIDs(c.R.URL.Query().Get("not_taking_part"))
	if err != nil {
		return nil, err
	}
	council := s.Of(c.Meeting.Id)
	v := view{Rules: ViewOf(council.Rules), Members: []memberView{}, Others: []ParticipantView{}}
	if c.Role() == rights.Host {
		v.ListVersion = listVersion(council)
	}
	if len(council.Members) == 0 {
		return v, nil
	}
	present, err := s.Participants(c.Ctx, c.Meeting)
	procedure.EndProxies(council, present)
	sitting, vote := procedure.Attend(council, present, notTakingPart), &meetpb.Poll{Rules: council.Rules}
	sitting.DrawRoll(vote)
	v.Attendance, v.Incomplete = procedure.AttendanceOf(vote), err != nil
	suggestions := sitting.Suggestions()
	for _, place := range sitting.Places {
		m := memberView{
			ID: place.Id, Name: place.Name, Status: place.Status, Matched: place.Matched, InRoom: place.InRoom,
			Holder: place.Holder, Obstacle: place.Obstacle, ProxyEnded: place.ProxyEnded,
		}
		if c.Role() == rights.Host {
			m.Address = place.Address
		}
		if place.Participant != nil {
			m.Participant = new(Describe(*place.Participant))
		}
		if p, ok := suggestions[place.Id]; ok {
			m.Suggested = new(Describe(p))
		}
		v.Members = append(v.Members, m)
	}
	for _, p := range sitting.Others {
		v.Others = append(v.Others, Describe(p))
	}
	return v, nil
}

func parseIDs(list string) (ids []uint32, _ error) {
	for text := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil || len(ids) == memberLimit {
			return nil, webapi.Invalid("not_taking_part must list the IDs of members")
		}
		ids = append(ids, uint32(id))
	}
	return ids, nil
}
