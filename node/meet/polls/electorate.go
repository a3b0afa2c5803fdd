package polls

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/council"
	"maille/node/meet/council/procedure"
	"maille/node/meet/directory"
	"maille/node/meet/names"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

const (
	// electorateLimit exceeds any parliament, and keeps a vote's entry in the store near 100 kB. It includes proxies.
	electorateLimit = 1000
	// proxyLimit limits the text that a chair can add to that entry.
	proxyLimit = 200
)

var (
	errElectorate = webapi.Fail(http.StatusBadRequest, "electorate_size", fmt.Sprintf(
		"a vote needs 1 to %d ballots, of which at most %d by proxy", electorateLimit, proxyLimit))
	errVoterLeft = webapi.Fail(http.StatusConflict, "voter_left", "a voter is not in the meeting; check the list again")
	errProxy     = webapi.Fail(http.StatusBadRequest, "invalid_proxy",
		"a proxy needs a holder who votes in a browser, and the name of a member who has no other ballot")
)

// This file has the votes of a meeting without a list of members, for which the chair chooses among those present.

// proxy lets a voter also cast the ballot of an absent member.
type proxy struct {
	For    string          `json:"for"`
	Holder rights.Attendee `json:"holder"`
}

// proposal is the electorate that the chair is offered.
type proposal struct {
	Voters  []rights.Attendee `json:"voters"`
	Proxies []proxy           `json:"proxies"`
	// Missing names those who had a ballot in an earlier vote, and are neither present nor represented now.
	Missing []string `json:"missing"`
}

// propose offers each participant what the chair chose when they were last present, and otherwise a ballot if they are
// signed in. A chair in a group is only offered that group. earlier has the meeting's votes, oldest first.
func propose(present []procedure.Participant, group string, earlier []*meetpb.Poll) proposal {
	ballots := make(map[string][]*meetpb.Voter) // by person, in their latest vote; nil if the chair left them out
	holders := make(map[string]*meetpb.Voter)   // the latest ballot of each name
	for _, p := range earlier {
		for _, person := range p.LeftOut {
			ballots[person] = nil
		}
		for _, v := range p.Roll {
			if v.ProxyFor == "" { // a voter's own ballot comes first
				ballots[v.Person] = nil
			}
			ballots[v.Person], holders[cmp.Or(v.ProxyFor, v.Name)] = append(ballots[v.Person], v), v
		}
	}
	out := proposal{Voters: []rights.Attendee{}, Proxies: []proxy{}, Missing: []string{}}
	var served names.Set
	for _, p := range present {
		own, known := ballots[p.ID.Person()]
		identified := p.ID.Kind() == rights.Host || p.ID.Kind() == rights.User
		if (own != nil || !known && identified) && (group == "" || p.Group == group) {
			out.Voters = append(out.Voters, p.ID)
			name := p.Name
			if own != nil { // a new name must neither report its bearer as missing, nor replace another's proxy
				name = cmp.Or(own[0].Name, name)
			}
			served.Add(name)
		}
	}
	for _, holder := range out.Voters {
		for _, v := range ballots[holder.Person()] {
			if v.ProxyFor != "" && !served.Has(v.ProxyFor) && holders[v.ProxyFor] == v {
				out.Proxies = append(out.Proxies, proxy{v.ProxyFor, holder})
				served.Add(v.ProxyFor)
			}
		}
	}
	for name, v := range holders {
		if name != "" && !served.Has(name) && slices.Contains(ballots[v.Person], v) {
			out.Missing = append(out.Missing, name)
		}
	}
	slices.Sort(out.Missing)
	return out
}

// proposeFor only follows the votes of the chair's room, so that a jury's vote does not change the next one of all. It
// ignores those that the chair may not see, whose rolls the proposal would reveal.
func (s *Service) proposeFor(c *webapi.Call, present []procedure.Participant) proposal {
	group, r := directory.GroupOf(c.Here), s.readerOf(c)
	var earlier []*meetpb.Poll
	for _, row := range s.inOrder(c.Meeting.Id) {
		p := row.Value
		if p.Group == group && !procedure.OfMembers(p) && c.Controls.IsCurrent(p.Round, p.OpenedMs) && r.maySee(p) {
			earlier = append(earlier, p)
		}
	}
	return propose(present, group, earlier)
}

// votersView is the response to GET /voters, which has what the chair needs to open a poll.
type votersView struct {
	People []council.ParticipantView `json:"people"`
	proposal
	// Members is the length of the meeting's list.
	Members int               `json:"members"`
	Rules   council.RulesView `json:"rules"`
	// MayLimit is always true. Without it, the page of v1.4.0 offers no other audience than everyone.
	MayLimit bool `json:"may_limit"`
}

func (s *Service) listVoters(c *webapi.Call) (any, error) {
	present, err := s.councils.Participants(c.Ctx, c.Meeting)
	people := []council.ParticipantView{}
	for _, p := range present {
		people = append(people, council.Describe(p))
	}
	members := s.councils.Of(c.Meeting.Id)
	return votersView{
		People: people, proposal: s.proposeFor(c, present), Members: len(members.Members),
		Rules: council.ViewOf(members.Rules), MayLimit: true,
	}, err
}

// fixElectorate gives a vote the roll that the chair has chosen. Without members there is no quorum to count.
func (s *Service) fixElectorate(
	c *webapi.Call, p *meetpb.Poll, q opening, present []procedure.Participant,
) (err error) {
	if len(q.Voters) == 0 || len(q.Voters)+len(q.Proxies) > electorateLimit || len(q.Proxies) > proxyLimit {
		return errElectorate
	}
	p.Rules = s.councils.Of(p.Meeting).Rules
	p.Rules.Quorum, p.Rules.CastingVote = meetpb.Rules_NONE, 0
	p.Roll, err = drawRoll(present, q.Voters, q.Proxies)
	chosen := personsOf(q.Voters)
	for _, a := range s.proposeFor(c, present).Voters {
		if !chosen[a.Person()] && len(p.LeftOut) < electorateLimit {
			p.LeftOut = append(p.LeftOut, a.Person())
		}
	}
	return err
}

func personsOf(attendees []rights.Attendee) map[string]bool {
	persons := make(map[string]bool)
	for _, a := range attendees {
		persons[a.Person()] = true
	}
	return persons
}

// drawRoll gives one ballot to each voter, and one more for each proxy that they hold.
func drawRoll(
	present []procedure.Participant, voters []rights.Attendee, proxies []proxy,
) (roll []*meetpb.Voter, _ error) {
	chosen := personsOf(voters)
	holders := make(map[string]*meetpb.Voter)
	var served names.Set
	for _, p := range present {
		if !chosen[p.ID.Person()] {
			continue
		}
		v := &meetpb.Voter{Person: p.ID.Person(), Name: p.Name, User: p.User, Hidden: p.Hidden}
		roll = append(roll, v)
		served.Add(p.Name)
		if p.ID.Kind() != rights.Phone { // see procedure.HolderOnPhone
			holders[v.Person] = v
		}
	}
	if len(roll) < len(chosen) {
		return nil, errVoterLeft
	}
	for _, p := range proxies {
		name, err := webapi.CleanText("name", p.For, webapi.NameLimit)
		holder := holders[p.Holder.Person()]
		if err != nil || name == "" || holder == nil || served.Has(name) {
			return nil, errProxy
		}
		v := proto.CloneOf(holder)
		v.ProxyFor = name
		roll = append(roll, v)
		served.Add(name)
	}
	return roll, nil
}
