package polls

import (
	"context"
	"slices"

	"maille/node/meet/council/procedure"
	"maille/node/store"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// Subject is the person whose data an operator exports or erases. Either field may be empty.
type Subject struct {
	User string
	// Address is as a list of members has it.
	Address string
}

func (who Subject) is(v *meetpb.Voter) bool {
	return who.User != "" && v.User == who.User || who.Address != "" && v.Address == who.Address
}

func (who Subject) isRepresentedBy(v *meetpb.Voter) bool {
	return who.Address != "" && v.ProxyAddress == who.Address
}

func (s *Service) naming(who Subject) []pollRow {
	rows := s.polls.Find(userLabel(who.User))
	for _, row := range s.polls.Find(addressLabel(who.Address)) {
		if !slices.ContainsFunc(rows, func(other pollRow) bool { return other.ID == row.ID }) {
			rows = append(rows, row)
		}
	}
	return rows
}

// VotesOf returns a person's entries in the records of formal votes.
func (s *Service) VotesOf(who Subject) (votes []*adminpb.Vote) {
	for _, row := range s.naming(who) {
		p := row.Value
		add := func(name, proxyFor, ballot string, status procedure.Status) {
			votes = append(votes, &adminpb.Vote{
				Meeting: p.Meeting, Question: p.Question, OpenedMs: p.OpenedMs, Name: name, ProxyFor: proxyFor,
				Ballot: ballot, Status: string(status),
			})
		}
		for _, v := range entriesOf(p) {
			switch {
			case who.isRepresentedBy(v):
				add(v.ProxyFor, "", exportedBallot(p, v), procedure.Represented)
			case !who.is(v):
			case slices.Contains(p.Absent, v):
				add(v.Name, "", "", procedure.Absent)
			case slices.Contains(p.NotTakingPart, v):
				add(v.Name, "", "", procedure.NotTakingPart)
			default:
				add(v.Name, v.ProxyFor, exportedBallot(p, v), "")
			}
		}
	}
	return votes
}

func exportedBallot(p *meetpb.Poll, v *meetpb.Voter) string {
	switch {
	case !v.Voted:
		return ""
	case p.Kind == meetpb.Poll_ROLL_CALL:
		return voteChoices[v.Choice]
	}
	return "voted"
}

// Anonymise removes the person from the entries of VotesOf. The figures and the outcomes stay as they were.
func (s *Service) Anonymise(ctx context.Context, who Subject) error {
	for _, row := range s.naming(who) {
		err := s.change(ctx, row.Value.Meeting, func(tx *store.Tx) error {
			p, ok := s.polls.Get(row.ID)
			if !ok {
				return nil
			}
			anonymise(p, who)
			return s.commit(ctx, tx, pollRow{ID: row.ID, Value: p})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func anonymise(p *meetpb.Poll, who Subject) {
	for _, v := range entriesOf(p) {
		if who.isRepresentedBy(v) {
			v.ProxyFor, v.ProxyAddress, v.ProxyErased = "", "", true
		}
		if !who.is(v) {
			continue
		}
		if i := slices.Index(p.Readers, v.Person); i >= 0 {
			p.Readers[i] = "" // deleting the last one would address everyone
		}
		p.Witnesses = slices.DeleteFunc(p.Witnesses, func(person string) bool { return person == v.Person })
		v.Person, v.Name, v.User, v.Address = "", "", "", ""
	}
}
