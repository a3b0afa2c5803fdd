package polls

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

var (
	errNotOpened = webapi.Fail(http.StatusConflict, "poll_not_opened", "this poll has not been opened")
	errCounted   = webapi.Fail(http.StatusConflict, "poll_counted", "this poll is counted already")
)

// ending is how a poll is finished.
type ending int

const (
	byCount ending = iota
	byCancellation
	// unattended counts a poll that nobody has closed, except a secret vote that lacks ballots, because its lists could
	// reveal the choices of the few who have voted.
	unattended
)

func (s *Service) close(c *webapi.Call) (any, error) { return nil, s.finishFor(c, byCount) }

func (s *Service) cancel(c *webapi.Call) (any, error) { return nil, s.finishFor(c, byCancellation) }

// finishFor fails if another host has just ended the poll in the other way.
func (s *Service) finishFor(c *webapi.Call, how ending) error {
	row, err := s.lookUp(c)
	if err != nil {
		return err
	}
	p, _, err := s.finish(c.Ctx, row.ID, how, s.witnessesOf(c, row.Value))
	switch cancelled := p.GetCancellation() != meetpb.Poll_NONE; {
	case err == nil && cancelled && how == byCount:
		return errCancelled
	case err == nil && !cancelled && how == byCancellation:
		return errCounted
	}
	return err
}

// finish closes a poll, and counts or cancels it. Any node can repeat it, from any state. It returns the result, and
// whether this call has committed it.
func (s *Service) finish(
	ctx context.Context, key string, how ending, w witnesses,
) (_ *meetpb.Poll, committed bool, _ error) {
	meeting, _, _ := strings.Cut(key, "/")
	row := pollRow{ID: key}
	err := s.change(ctx, meeting, func(tx *store.Tx) error {
		p, ok := s.polls.Get(key)
		row.Value, committed = p, false
		switch {
		case !ok:
			return errNoPoll
		case p.State == meetpb.Poll_DRAFT && s.api.CaughtUp():
			return errNotOpened
		case p.State == meetpb.Poll_DRAFT:
			return webapi.ErrUnavailable
		case p.State == meetpb.Poll_CLOSED:
			return nil
		case p.State == meetpb.Poll_OPEN:
			p.Witnesses, p.Unrestricted = w.persons, w.unrestricted
		}
		committed = true
		return s.conclude(ctx, tx, row, how)
	})
	if err != nil || !committed {
		return row.Value, false, err
	}
	if row.Value.Kind == meetpb.Poll_QUICK || row.Value.Cancellation != meetpb.Poll_NONE {
		s.deleteBallots(row)
	}
	s.announce(ctx, meeting)
	return row.Value, true, nil
}

// conclude takes a running poll to its result.
func (s *Service) conclude(ctx context.Context, tx *store.Tx, row pollRow, how ending) error {
	p := row.Value
	table, prefix := s.ballotsOf(row)
	p.ClosedMs = cmp.Or(p.ClosedMs, s.api.Now().UnixMilli())
	switch {
	case p.Cancellation != meetpb.Poll_NONE: // see CancelRunning
	case how == byCancellation:
		p.Cancellation = meetpb.Poll_CHAIR
	case how == unattended && p.Kind == meetpb.Poll_SECRET && p.State == meetpb.Poll_OPEN &&
		table.CountUnder(prefix) < len(p.Roll):
		p.Cancellation = meetpb.Poll_INCOMPLETE
	}
	if p.Cancellation != meetpb.Poll_NONE {
		p.State = meetpb.Poll_CLOSED
		return s.commit(ctx, tx, row)
	}
	// Even if the poll is closing already, only a commit proves that this node has all the earlier ballots.
	p.State = meetpb.Poll_CLOSING
	if err := s.commit(ctx, tx, row); err != nil {
		return err
	}
	if err := tx.AwaitApplied(ctx); err != nil {
		return err
	}
	if err := s.count(ctx, row); err != nil {
		return err
	}
	return s.commit(ctx, tx, row)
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
			v := p.Roll[number]
			v.Voted, v.Choice, v.Recorded = true, b.Choice, b.Recorded
		}
	}
	slices.SortFunc(p.Receipts, func(a, b *meetpb.Receipt) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Choice, b.Choice))
	})
	return nil
}
