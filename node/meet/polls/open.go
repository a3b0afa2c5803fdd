package polls

import (
	"net/http"
	"slices"

	"maille/node/meet/council"
	"maille/node/meet/council/procedure"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

var errSecretForbidden = webapi.Fail(http.StatusConflict, "secret_forbidden",
	"the rules of this meeting forbid secret ballots")

func isForbidden(kind meetpb.Poll_Kind, rules *meetpb.Rules) bool {
	return kind == meetpb.Poll_SECRET && rules.SecretForbidden
}

// opening is the body of the request that opens a poll. A quick poll only uses Seen and Audience.
type opening struct {
	// Seen is the wording on the chair's screen.
	Seen wording
	// Members draws the roll from the list of members. Expected has the IDs of those whom the chair has seen with a
	// ballot, so that a lost connection does not take one away unnoticed.
	Members       bool
	NotTakingPart []uint32 `json:"not_taking_part"`
	Expected      []uint32
	// Voters and Proxies are the chair's own choice instead.
	Voters  []rights.Attendee
	Proxies []proxy
	// Majority replaces that of the rules for this vote.
	Majority string
	Audience string
}

func (s *Service) open(c *webapi.Call) (any, error) {
	if s.api.Restricted(c.Room) {
		return nil, webapi.ErrRestricted
	}
	row, err := s.lookUp(c)
	if err != nil || row.Value.State != meetpb.Poll_DRAFT { // or else this is a retry
		return nil, err
	}
	p := row.Value
	if err := s.prepare(c, p); err != nil {
		return nil, err
	}
	if p.Kind == meetpb.Poll_SECRET {
		p.PublicKey, err = s.keys.generate(c.Ctx, row.ID)
	}
	if err != nil {
		return nil, err
	}
	err = s.change(c.Ctx, p.Meeting, func(tx *store.Tx) error {
		switch current, ok := s.polls.Get(row.ID); {
		case !ok:
			return errNoPoll
		case current.State != meetpb.Poll_DRAFT: // another host has just opened it
			return nil
		case wordingOf(p).differs(current):
			return errChanged
		}
		last := lastOpened(s.inOrder(p.Meeting)).Value
		if last != nil && isRunning(last) {
			return errRunning
		}
		p.State, p.Round = meetpb.Poll_OPEN, c.Meeting.Round
		p.OpenedMs = max(s.api.Decisions.Stamp(c.Controls), last.GetOpenedMs()+1)
		return s.commit(c.Ctx, tx, row)
	})
	if err == nil {
		s.announce(c.Ctx, p.Meeting)
	}
	return nil, err
}

// prepare gives a draft its roll, its rules and its audience.
func (s *Service) prepare(c *webapi.Call, p *meetpb.Poll) (err error) {
	var q opening
	if err := c.Decode(&q); err != nil {
		return err
	}
	if q.Seen.differs(p) {
		return errChanged
	}
	p.Group = directory.GroupOf(c.Here)
	p.Audience, err = parseAudience(q.Audience, p)
	if err != nil {
		return err
	}
	if p.Kind == meetpb.Poll_QUICK && p.Audience == meetpb.Poll_EVERYONE {
		return nil
	}
	present, err := s.councils.Participants(c.Ctx, c.Meeting)
	if err == nil && p.Kind != meetpb.Poll_QUICK {
		err = s.fixRoll(c, p, q, present)
	}
	if err != nil {
		return err
	}
	return fixReaders(p, c.Pass.Attendee, present)
}

func (s *Service) fixRoll(c *webapi.Call, p *meetpb.Poll, q opening, present []procedure.Participant) (err error) {
	if q.Members {
		err = s.fixMembers(c, p, q, present)
	} else {
		err = s.fixElectorate(c, p, q, present)
	}
	if err == nil && q.Majority != "" {
		p.Rules.Majority, err = council.ParseMajority(q.Majority)
	}
	if err == nil && isForbidden(p.Kind, p.Rules) {
		return errSecretForbidden
	}
	return err
}

func (s *Service) fixMembers(c *webapi.Call, p *meetpb.Poll, q opening, present []procedure.Participant) error {
	if max(len(q.NotTakingPart), len(q.Expected)) > electorateLimit {
		return errElectorate
	}
	if err := s.councils.DrawRoll(c.Ctx, p, present, q.NotTakingPart); err != nil {
		return err
	}
	lacksBallot := func(id uint32) bool {
		return !slices.ContainsFunc(p.Roll, func(v *meetpb.Voter) bool { return v.Member == id })
	}
	switch {
	case slices.ContainsFunc(q.Expected, lacksBallot):
		return errVoterLeft
	case len(p.Roll) == 0:
		return errElectorate
	}
	return nil
}
