package polls

import (
	"context"
	"slices"
	"time"

	"maille/node/meet/directory"
	"maille/node/store"
	"maille/node/transcribe/document"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// This file has what remains of the polls after a meeting, for its minutes and for operators.

// closed returns a meeting's results, oldest first.
func (s *Service) closed(meeting string) []pollRow {
	rows := slices.DeleteFunc(s.polls.List(meeting+"/"), func(row pollRow) bool {
		return row.Value.State != meetpb.Poll_CLOSED
	})
	slices.SortFunc(rows, byTime)
	return rows
}

// HasResults reports whether a meeting has a closed poll.
func (s *Service) HasResults(meeting string) bool { return len(s.closed(meeting)) > 0 }

// Held reports whether a meeting has opened a poll since its rooms last closed.
func (s *Service) Held(m *meetpb.Meeting) bool {
	p := s.lastOpened(m.Id).Value
	return p != nil && s.api.Decisions.Controls(m).IsCurrent(p.Round, p.OpenedMs)
}

// Results returns the polls of a room's meeting that were open at any time of a period, oldest first. Those that are
// not counted yet have no counts.
func (s *Service) Results(room string, from, to time.Time) (results []document.Vote) {
	id, ok := directory.MeetingID(room)
	if !ok {
		return nil
	}
	for _, row := range slices.SortedFunc(slices.Values(s.polls.List(id+"/")), byTime) {
		p := row.Value
		closedBefore := p.ClosedMs != 0 && p.ClosedMs < from.UnixMilli()
		if p.State == meetpb.Poll_DRAFT || closedBefore || p.OpenedMs > to.UnixMilli() {
			continue
		}
		result := resultOf(p)
		if p.State != meetpb.Poll_CLOSED {
			result.Open, result.Counts = true, nil
		}
		results = append(results, result)
	}
	return results
}

// Erase deletes the polls of a deleted meeting.
func (s *Service) Erase(meeting string) {
	for _, row := range s.polls.List(meeting + "/") {
		s.deleteBallots(row)
		s.polls.Delete(row.ID)
	}
}

// OfUser returns a user's entries in the rolls of formal votes.
func (s *Service) OfUser(user string) (votes []*adminpb.Vote) {
	for _, row := range s.polls.Find(userLabel(user)) {
		p := row.Value
		for _, v := range p.Roll {
			if v.User != user {
				continue
			}
			vote := &adminpb.Vote{
				Meeting: p.Meeting, Question: p.Question, OpenedMs: p.OpenedMs, Name: v.Name, ProxyFor: v.ProxyFor,
			}
			switch {
			case v.Voted && p.Kind == meetpb.Poll_ROLL_CALL:
				vote.Ballot = voteChoices[v.Choice]
			case v.Voted:
				vote.Ballot = "voted"
			}
			votes = append(votes, vote)
		}
	}
	return votes
}

// EraseUser makes the entries of OfUser anonymous. The counts stay as they were.
func (s *Service) EraseUser(ctx context.Context, user string) error {
	for _, row := range s.polls.Find(userLabel(user)) {
		err := s.change(ctx, row.Value.Meeting, func(tx *store.Tx) error {
			p, ok := s.polls.Get(row.ID)
			if !ok {
				return nil
			}
			for _, v := range p.Roll {
				if v.User == user {
					v.Person, v.Name, v.User = "", "", ""
				}
			}
			return s.commit(ctx, tx, pollRow{ID: row.ID, Value: p})
		})
		if err != nil {
			return err
		}
	}
	return nil
}
