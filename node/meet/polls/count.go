package polls

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/api"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
)

const (
	// openTimeout closes a vote that its chair has forgotten, long before its ballots expire.
	openTimeout = 12 * time.Hour
	// abandonedInterval is how often the holder of the lease looks for polls to finish.
	abandonedInterval = 3 * time.Second
)

var errNotOpened = webapi.Fail(http.StatusConflict, "poll_not_opened", "this poll has not been opened")

func (s *Service) close(c *webapi.Call) (any, error) {
	row, err := s.lookUp(c)
	if err != nil {
		return nil, err
	}
	return nil, s.finish(c.Ctx, row)
}

// finish closes and counts a poll. Any node can repeat it, from any state.
func (s *Service) finish(ctx context.Context, row pollRow) error {
	meeting := row.Value.Meeting
	var counted bool
	err := s.change(ctx, meeting, func(tx *store.Tx) error {
		p, ok := s.polls.Get(row.ID)
		switch {
		case !ok:
			return errNoPoll
		case p.State == meetpb.Poll_DRAFT && s.api.CaughtUp():
			return errNotOpened
		case p.State == meetpb.Poll_DRAFT:
			return webapi.ErrUnavailable
		case p.State == meetpb.Poll_CLOSED:
			return nil
		}
		// Even if the poll is closing already, only a commit proves that this node has all the earlier ballots.
		p.State, p.ClosedMs, row.Value = meetpb.Poll_CLOSING, cmp.Or(p.ClosedMs, s.api.Now().UnixMilli()), p
		if err := s.commit(ctx, tx, row); err != nil {
			return err
		}
		if err := tx.AwaitApplied(ctx); err != nil {
			return err
		}
		if err := s.count(ctx, row); err != nil {
			return err
		}
		counted = true
		return s.commit(ctx, tx, row)
	})
	if err != nil || !counted {
		return err
	}
	if row.Value.Kind == meetpb.Poll_QUICK {
		s.deleteBallots(row)
	}
	s.announce(ctx, meeting)
	return nil
}

func (s *Service) count(ctx context.Context, row pollRow) error {
	var key *meetpb.BallotKey
	if row.Value.Kind == meetpb.Poll_SECRET {
		var err error
		key, err = s.keys.fetch(ctx, row.Value.PublicKey)
		if err != nil {
			return err
		}
	}
	table, prefix := s.ballotsOf(row)
	ballots := make(map[string]*meetpb.Ballot)
	for _, b := range table.List(prefix) {
		ballots[strings.TrimPrefix(b.ID, prefix)] = b.Value
	}
	return tally(row.Value, ballots, key)
}

// tally turns a poll into its result. ballots are given by slot. key is only needed for a secret vote.
func tally(p *meetpb.Poll, ballots map[string]*meetpb.Ballot, key *meetpb.BallotKey) error {
	p.State, p.Counts = meetpb.Poll_CLOSED, make([]uint32, len(choicesOf(p)))
	for slot, b := range ballots {
		choice := b.Choice
		if p.Kind == meetpb.Poll_SECRET {
			receipt, err := unseal(key, b.Sealed)
			if err != nil {
				return fmt.Errorf("a secret ballot cannot be opened: %w", err)
			}
			p.Receipts, choice = append(p.Receipts, receipt), receipt.Choice
		}
		p.Counts[choice]++
		if p.Kind != meetpb.Poll_QUICK {
			number, _ := strconv.Atoi(slot) // written by slotOf
			p.Roll[number].Voted, p.Roll[number].Choice = true, b.Choice
		}
	}
	slices.SortFunc(p.Receipts, func(a, b *meetpb.Receipt) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Choice, b.Choice))
	})
	return nil
}

// countAbandoned finishes the polls whose meeting is over, and those whose count was interrupted.
func (s *Service) countAbandoned(ctx context.Context) {
	ctx = api.OnBehalfOf(ctx, "meeting service", "")
	warned := make(map[string]bool)
	for pause.For(ctx, abandonedInterval) {
		for _, row := range s.polls.Find(unfinished) {
			if !s.api.Deps.Raft.Quorum() || !s.abandoned(row.Value) {
				continue
			}
			if err := s.finish(ctx, row); err != nil && !warned[row.ID] {
				warned[row.ID] = true
				s.api.Deps.Log.Warn("a vote is not counted yet; retrying", "meeting", row.Value.Meeting, "err", err)
			}
		}
	}
}

func (s *Service) abandoned(p *meetpb.Poll) bool {
	now, m := s.api.Now(), s.api.Directory.Get(p.Meeting)
	if p.State == meetpb.Poll_CLOSING {
		return now.Sub(time.UnixMilli(p.ClosedMs)) >= abandonedInterval
	}
	// A later round of the meeting only means that this node is behind.
	over := m != nil && m.Round >= p.Round && !s.api.Decisions.Controls(m).IsCurrent(p.Round, p.OpenedMs)
	return over || now.Sub(time.UnixMilli(p.OpenedMs)) >= openTimeout
}
