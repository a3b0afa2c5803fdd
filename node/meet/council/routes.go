package council

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/council/procedure"
	"maille/node/meet/credentials"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

var errTooMany = webapi.Fail(http.StatusBadRequest, "too_many_members",
	fmt.Sprintf("a list can have %d members", memberLimit))

var errChanged = webapi.Fail(http.StatusConflict, "council_changed",
	"someone else has changed this since it was read; read it again")

// explain turns the refusal of an edit into that of a request.
func explain(err error) error {
	switch {
	case errors.Is(err, procedure.ErrNoMember):
		return webapi.Fail(http.StatusConflict, "no_member", err.Error())
	case errors.Is(err, procedure.ErrProxyLimit):
		return webapi.Fail(http.StatusConflict, "proxy_limit", err.Error())
	case errors.Is(err, procedure.ErrOwnProxy), errors.Is(err, procedure.ErrQuorumNumber):
		return webapi.Invalid("%v", err)
	}
	return err
}

// mayStore refuses what would leave the meeting's regions.
func (s *Service) mayStore(c *webapi.Call) error {
	if s.api.Restricted(c.Room) {
		return webapi.ErrRestricted
	}
	return s.api.Limits.Write(c)
}

// RulesView is the rules in the API. Its names are those of the enums, in lower case.
type RulesView struct {
	Quorum           string `json:"quorum"`
	QuorumNumber     uint32 `json:"quorum_number"`
	ProxiesCount     bool   `json:"proxies_count"`
	Majority         string `json:"majority"`
	CastingVote      uint32 `json:"casting_vote"`
	ProxiesPerHolder uint32 `json:"proxies_per_holder"`
	SecretForbidden  bool   `json:"secret_forbidden"`
}

// ViewOf returns rules for the API.
func ViewOf(r *meetpb.Rules) RulesView {
	return RulesView{
		Quorum: strings.ToLower(r.Quorum.String()), QuorumNumber: r.QuorumNumber, ProxiesCount: r.ProxiesCount,
		Majority: strings.ToLower(r.Majority.String()), CastingVote: r.CastingVote,
		ProxiesPerHolder: r.ProxiesPerHolder, SecretForbidden: r.SecretForbidden,
	}
}

// ParseMajority reads the value of RulesView.Majority.
func ParseMajority(name string) (meetpb.Rules_Majority, error) {
	majority, ok := meetpb.Rules_Majority_value[strings.ToUpper(name)]
	if !ok {
		return 0, webapi.Invalid("majority must be votes_cast, members or two_thirds_cast")
	}
	return meetpb.Rules_Majority(majority), nil
}

func (v RulesView) parse() (*meetpb.Rules, error) {
	quorum, ok := meetpb.Rules_Quorum_value[strings.ToUpper(v.Quorum)]
	majority, err := ParseMajority(v.Majority)
	switch {
	case err != nil:
		return nil, err
	case !ok:
		return nil, webapi.Invalid("quorum must be more_than_half, one_third, two_thirds, number or none")
	case max(v.QuorumNumber, v.ProxiesPerHolder) > memberLimit:
		return nil, webapi.Invalid("quorum_number and proxies_per_holder can be at most %d", memberLimit)
	}
	return &meetpb.Rules{
		Quorum: meetpb.Rules_Quorum(quorum), QuorumNumber: v.QuorumNumber, ProxiesCount: v.ProxiesCount,
		Majority: majority, CastingVote: v.CastingVote, ProxiesPerHolder: v.ProxiesPerHolder,
		SecretForbidden: v.SecretForbidden,
	}, nil
}

// saveRules changes the rules that the request names, if they still have the values under "seen". A vote that is open
// keeps its own.
func (s *Service) saveRules(c *webapi.Call) (any, error) {
	if err := s.mayStore(c); err != nil {
		return nil, err
	}
	return nil, s.change(c.Ctx, c.Meeting.Id, func(council *meetpb.Council) error {
		stored := ViewOf(council.Rules)
		v, q := stored, struct{ Seen RulesView }{stored}
		if err := cmp.Or(c.Decode(&v), c.Decode(&q)); err != nil {
			return err
		}
		if q.Seen != stored && v != stored { // a retry changes nothing
			return errChanged
		}
		rules, err := v.parse()
		if err != nil {
			return err
		}
		c.Setting = fmt.Sprintf("%+v", v)
		return explain(procedure.SetRules(council, rules))
	})
}

// noteFields is what the chair can say about a member. A field that is nil is not meant.
type noteFields struct {
	Participant *string
	InRoom      *bool `json:"in_room"`
	Holder      *uint32
}

type noteRequest struct {
	Member uint32
	noteFields
	// Seen has the values that the note replaces.
	Seen noteFields
}

// replacesUnseen reports whether a note would replace a value that is neither the one that was seen, nor its own.
func replacesUnseen(council *meetpb.Council, present []procedure.Participant, notes []noteRequest) bool {
	shown := proto.CloneOf(council)
	procedure.EndProxies(shown, present)
	places := make(map[uint32]procedure.Place)
	for _, place := range procedure.Attend(shown, present, nil).Places {
		places[place.Id] = place
	}
	return slices.ContainsFunc(notes, func(n noteRequest) bool {
		place := places[n.Member]
		// A match with someone who has left is not shown, and does not hold up another.
		return place.Matched && isUnseen(string(place.Participant.ID), n.Seen.Participant, n.Participant) ||
			isUnseen(place.GetInRoom(), n.Seen.InRoom, n.InRoom) || isUnseen(place.GetHolder(), n.Seen.Holder, n.Holder)
	})
}

func isUnseen[T comparable](stored T, seen, wanted *T) bool {
	return seen != nil && wanted != nil && stored != *seen && stored != *wanted
}

// saveNotes records proxies, matches, and who is in the room. With "clear", it first forgets the earlier ones.
func (s *Service) saveNotes(c *webapi.Call) (any, error) {
	var q struct {
		Clear bool
		Notes []noteRequest
	}
	if err := c.Decode(&q); err != nil || len(q.Notes) > memberLimit {
		return nil, cmp.Or[error](err, errTooMany)
	}
	var notes []procedure.Note
	var members []string
	for _, n := range q.Notes {
		note := procedure.Note{Member: n.Member, InRoom: n.InRoom, Holder: n.Holder}
		if n.Participant != nil {
			a := credentials.ParseAttendee(*n.Participant)
			if a == "" && *n.Participant != "" {
				return nil, webapi.Invalid("%.50q is not the ID of a participant", *n.Participant)
			}
			note.Person = new(a.Person())
		}
		notes, members = append(notes, note), append(members, fmt.Sprint(n.Member))
	}
	c.Setting = strings.Join(members, ",")
	present, _ := s.Participants(c.Ctx, c.Meeting) // NoteArrivals finds those whom a room has not listed
	return nil, s.change(c.Ctx, c.Meeting.Id, func(council *meetpb.Council) error {
		if len(council.Members) == 0 {
			return errNoMembers
		}
		if replacesUnseen(council, present, q.Notes) {
			return errChanged
		}
		if q.Clear {
			procedure.EndSitting(council)
		}
		err := procedure.Apply(council, notes, s.api.Now())
		procedure.EndProxies(council, present) // a match can show that a giver has arrived
		return explain(err)
	})
}
