package polls

import (
	"context"
	"slices"

	"maille/node/meet/activity"
	"maille/node/meet/council/procedure"
	"maille/node/meet/directory"
	"maille/node/store"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// This file implements activity.Activity.

// End reports whether the meeting has opened a poll since its rooms last closed.
func (s *Service) End(room string) bool {
	id, _ := directory.MeetingID(room)
	m := s.api.Directory.Get(id)
	if m == nil {
		return false
	}
	p := lastOpened(s.inOrder(id)).Value
	return p != nil && s.api.Decisions.Controls(m).IsCurrent(p.Round, p.OpenedMs)
}

// DelaysExpiry reports whether a meeting has a closed poll.
func (s *Service) DelaysExpiry(meeting string) bool { return len(s.closed(meeting)) > 0 }

// EraseMeeting deletes its polls and their ballots.
func (s *Service) EraseMeeting(meeting string) error {
	for _, row := range s.polls.List(meeting + "/") {
		s.deleteBallots(row)
		s.polls.Delete(row.ID)
	}
	return nil
}

func isEntryOf(who activity.Person, v *meetpb.Voter) bool {
	return who.User != "" && v.User == who.User || who.Address != "" && v.Address == who.Address
}

func isRepresentedBy(who activity.Person, v *meetpb.Voter) bool {
	return who.Address != "" && v.ProxyAddress == who.Address
}

func (s *Service) naming(who activity.Person) []pollRow {
	rows := s.polls.Find(userLabel(who.User))
	for _, row := range s.polls.Find(addressLabel(who.Address)) {
		if !slices.ContainsFunc(rows, func(other pollRow) bool { return other.ID == row.ID }) {
			rows = append(rows, row)
		}
	}
	return rows
}

// Export adds a person's entries in the records of formal votes.
func (s *Service) Export(_ context.Context, who activity.Person, to *adminpb.UserReport) {
	for _, row := range s.naming(who) {
		p := row.Value
		add := func(name, proxyFor, ballot string, status procedure.Status) {
			to.Votes = append(to.Votes, &adminpb.Vote{
				Meeting: p.Meeting, Question: p.Question, OpenedMs: p.OpenedMs, Name: name, ProxyFor: proxyFor,
				Ballot: ballot, Status: string(status),
			})
		}
		for _, v := range entriesOf(p) {
			switch {
			case isRepresentedBy(who, v):
				add(v.ProxyFor, "", exportedBallot(p, v), procedure.Represented)
			case !isEntryOf(who, v):
			case slices.Contains(p.Absent, v):
				add(v.Name, "", "", procedure.Absent)
			case slices.Contains(p.NotTakingPart, v):
				add(v.Name, "", "", procedure.NotTakingPart)
			default:
				add(v.Name, v.ProxyFor, exportedBallot(p, v), "")
			}
		}
	}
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

// ErasePerson makes their entries anonymous. The figures and the outcomes stay as they were.
func (s *Service) ErasePerson(ctx context.Context, who activity.Person) error {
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

func anonymise(p *meetpb.Poll, who activity.Person) {
	for _, v := range entriesOf(p) {
		if isRepresentedBy(who, v) {
			v.ProxyFor, v.ProxyAddress, v.ProxyErased = "", "", true
		}
		if !isEntryOf(who, v) {
			continue
		}
		if i := slices.Index(p.Readers, v.Person); i >= 0 {
			p.Readers[i] = "" // deleting the last one would address everyone
		}
		p.Witnesses = slices.DeleteFunc(p.Witnesses, func(person string) bool { return person == v.Person })
		v.Person, v.Name, v.User, v.Address = "", "", "", ""
	}
}
