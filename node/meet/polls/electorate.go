package polls

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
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

// candidate is a person in the meeting, to whom the chair can give a ballot.
type candidate struct {
	ID   rights.Attendee `json:"id"`
	Name string          `json:"name"`
	// Kind is what the person has proved. A guest or a caller can return as someone else.
	Kind rights.Role `json:"kind"`
	user string
}

// proxy lets a voter also cast the ballot of an absent member.
type proxy struct {
	For    string          `json:"for"`
	Holder rights.Attendee `json:"holder"`
}

// candidates lists each person once, in all rooms of the meeting, by name.
func (s *Service) candidates(c *webapi.Call) ([]candidate, error) {
	seated, err := s.rooms.Seated(c.Ctx, s.api.RoomsOf(c.Meeting.Id)...)
	people, seen := []candidate{}, make(map[string]bool)
	for _, p := range seated {
		seat, _ := credentials.SeatOf(p.Attributes)
		if a := seat.Attendee; !seen[a.Person()] {
			seen[a.Person()] = true
			people = append(people, candidate{a, p.Name, a.Kind(), signin.UserOf(seat.Session(c.Meeting))})
		}
	}
	slices.SortFunc(people, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return people, err
}

// listVoters also returns the electorate and the proxies of the meeting's previous vote, for the chair to use again.
func (s *Service) listVoters(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	people, err := s.candidates(c)
	var previous *meetpb.Poll
	for _, row := range s.polls.List(c.Meeting.Id + "/") {
		if p := row.Value; len(p.Roll) > 0 && c.Controls.IsCurrent(p.Round, p.OpenedMs) &&
			p.OpenedMs > previous.GetOpenedMs() {
			previous = p
		}
	}
	voters, proxies := []rights.Attendee{}, []proxy{}
	for _, v := range previous.GetRoll() {
		switch i := slices.IndexFunc(people, func(p candidate) bool { return p.ID.Person() == v.Person }); {
		case i < 0:
		case v.ProxyFor == "":
			voters = append(voters, people[i].ID)
		default:
			proxies = append(proxies, proxy{v.ProxyFor, people[i].ID})
		}
	}
	return map[string]any{"people": people, "voters": voters, "proxies": proxies}, err
}

// fixElectorate returns the roll for the voters and the proxies that a request names.
func (s *Service) fixElectorate(c *webapi.Call) ([]*meetpb.Voter, error) {
	var q struct {
		Voters  []rights.Attendee
		Proxies []proxy
	}
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	if len(q.Voters) == 0 || len(q.Voters)+len(q.Proxies) > electorateLimit || len(q.Proxies) > proxyLimit {
		return nil, errElectorate
	}
	present, err := s.candidates(c)
	if err != nil {
		return nil, err
	}
	return drawRoll(present, q.Voters, q.Proxies)
}

// drawRoll gives one ballot to each voter, and one more for each proxy that they hold.
func drawRoll(present []candidate, voters []rights.Attendee, proxies []proxy) (roll []*meetpb.Voter, _ error) {
	chosen := make(map[string]bool)
	for _, a := range voters {
		chosen[a.Person()] = true
	}
	holders, names := make(map[string]candidate), make(map[string]bool)
	for _, p := range present {
		if !chosen[p.ID.Person()] {
			continue
		}
		roll = append(roll, &meetpb.Voter{Person: p.ID.Person(), Name: p.Name, User: p.user})
		names[strings.ToLower(p.Name)] = true
		if p.Kind != rights.Phone { // a key that is pressed twice would cast the second ballot
			holders[p.ID.Person()] = p
		}
	}
	if len(roll) < len(chosen) {
		return nil, errVoterLeft
	}
	for _, p := range proxies {
		name, err := webapi.CleanText("name", p.For, webapi.NameLimit)
		holder, votes := holders[p.Holder.Person()]
		if err != nil || name == "" || !votes || names[strings.ToLower(name)] {
			return nil, errProxy
		}
		names[strings.ToLower(name)] = true
		roll = append(roll, &meetpb.Voter{
			Person: holder.ID.Person(), Name: holder.Name, User: holder.user,
			ProxyFor: name,
		})
	}
	return roll, nil
}
