package polls

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
)

const (
	// ballotLife lets a vote be counted after an outage over a weekend.
	ballotLife = 4 * day
	// audienceLimit is the number of answers to one quick poll, twice the largest webinar that was tested.
	audienceLimit = 20_000
	// A nonce has at least minNonceSize characters, so that nobody can guess it from a published receipt.
	minNonceSize, maxNonceSize = 20, 64
	// receiptSize is 60 bits in base 32, which makes two equal receipts unlikely among a thousand.
	receiptSize = 12
	// countTimeout is how long a ballot that coincides with the closing waits for the count.
	countTimeout  = 5 * time.Second
	countInterval = 100 * time.Millisecond
)

// voteChoices are those of a formal vote, as the export of personal data spells them.
var voteChoices = []string{"for", "against", "abstain"}

var (
	errNoBallot = webapi.Fail(http.StatusConflict, "no_ballot", "you are not in the electorate of this vote")
	errVoted    = webapi.Fail(http.StatusConflict, "already_voted", "this ballot was cast already, and stays as it is")
	errCrowded  = webapi.Fail(http.StatusConflict, "poll_full",
		fmt.Sprintf("a poll takes %d answers", audienceLimit))
	// errUnconfirmed has the code on which pages retry on another node.
	errUnconfirmed = webapi.Fail(http.StatusServiceUnavailable, "unavailable",
		"the ballot could not be confirmed; sending it again is safe")
)

// ballot is what a voter sends.
type ballot struct {
	// Number is the ballot's place in the roll of a formal vote.
	Number int
	Choice uint32
	// Nonce is random, and the same in a retry. It is never stored.
	Nonce string
	// recorded means that the chair or the clerk enters it for a member in the room.
	recorded bool
}

// attempt and receipt cannot be derived from each other. The page derives the receipt too (state/polls/receipts.js).
func (b ballot) attempt() []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "attempt %d %s", b.Choice, b.Nonce))
	return sum[:sha256.Size/2]
}

func (b ballot) receipt() string {
	sum := sha256.Sum256([]byte("receipt " + b.Nonce))
	return base32.StdEncoding.EncodeToString(sum[:])[:receiptSize]
}

func choicesOf(p *meetpb.Poll) []string {
	if p.Kind == meetpb.Poll_QUICK {
		return p.Choices
	}
	return voteChoices
}

// slotOf returns the end of a ballot's key, or false if this person may not cast it.
func slotOf(p *meetpb.Poll, a rights.Attendee, b ballot) (string, bool) {
	switch slot := strconv.Itoa(b.Number); {
	case p.Kind == meetpb.Poll_QUICK:
		return a.Person(), !b.recorded && isAddressedTo(p, a)
	case b.Number < 0 || b.Number >= len(p.Roll):
		return "", false
	case b.recorded:
		return slot, p.Kind == meetpb.Poll_ROLL_CALL && p.Roll[b.Number].InRoom
	default:
		return slot, p.Roll[b.Number].Person == a.Person()
	}
}

func (s *Service) castBallot(c *webapi.Call) (any, error) {
	var b ballot
	if err := c.Decode(&b); err != nil {
		return nil, err
	}
	p, err := s.cast(c.Ctx, keyOf(c), c.Pass.Attendee, b)
	if err != nil || p.Kind != meetpb.Poll_SECRET {
		return nil, err
	}
	return map[string]string{"receipt": b.receipt()}, nil
}

// cast returns no error only if the ballot will be counted, or was.
func (s *Service) cast(ctx context.Context, key string, a rights.Attendee, b ballot) (*meetpb.Poll, error) {
	p, ok := s.polls.Get(key)
	if !ok || p.State == meetpb.Poll_DRAFT {
		if !s.api.CaughtUp() {
			return nil, errUnconfirmed
		}
		p, ok = s.polls.Get(key)
	}
	if !ok || p.State == meetpb.Poll_DRAFT {
		return nil, errNoPoll
	}
	slot, entitled := slotOf(p, a, b)
	switch {
	case int(b.Choice) >= len(choicesOf(p)) || len(b.Nonce) < minNonceSize || len(b.Nonce) > maxNonceSize:
		return nil, webapi.Invalid("a ballot needs a choice, and a random nonce of %d to %d characters",
			minNonceSize, maxNonceSize)
	case !entitled:
		return nil, errNoBallot
	}
	row := pollRow{ID: key, Value: p}
	if p.State == meetpb.Poll_OPEN {
		if err := s.store(ctx, row, slot, b); err != nil {
			return nil, err
		}
		// This node has now applied the log up to the ballot. If the poll is still open, the closing follows it.
		if after, _ := s.polls.Get(key); after.GetState() == meetpb.Poll_OPEN && after.OpenedMs == p.OpenedMs {
			return p, nil
		}
	}
	return p, s.awaitCount(ctx, row, slot, b)
}

// store commits a ballot unless the slot has another one. It also commits a retry, because only that proves that this
// node has not missed the closing.
func (s *Service) store(ctx context.Context, row pollRow, slot string, b ballot) error {
	table, prefix := s.ballotsOf(row)
	entry := &meetpb.Ballot{Attempt: b.attempt(), Choice: b.Choice, Recorded: b.recorded}
	if row.Value.Kind == meetpb.Poll_SECRET {
		sealed, err := seal(row.Value.PublicKey, b.receipt(), b.Choice)
		if err != nil {
			return err
		}
		entry.Choice, entry.Sealed = 0, sealed
	}
	_, err := store.Transact(ctx, s.opts.Store, func(tx *store.Tx) (none struct{}, _ error) {
		if err := tx.Lock(ctx, ballotSpace, prefix+slot); err != nil {
			return none, err
		}
		switch old, exists := table.Get(prefix + slot); {
		case exists && !bytes.Equal(old.Attempt, entry.Attempt):
			return none, errVoted
		case !exists && s.agendaOf(row.Value.Meeting).turnout >= audienceLimit:
			return none, errCrowded
		}
		if err := table.CommitIn(ctx, tx, prefix+slot, entry); err != nil {
			return none, err
		}
		return none, tx.AwaitApplied(ctx)
	})
	if _, refused := errors.AsType[*webapi.Failure](err); err == nil || refused {
		return err
	}
	if status.Code(err) == codes.ResourceExhausted {
		return err
	}
	return errUnconfirmed
}

// awaitCount reports whether a ballot is in the count of a poll that is no longer open. A quick poll keeps no list, so
// its answer is never acknowledged then.
func (s *Service) awaitCount(ctx context.Context, row pollRow, slot string, b ballot) error {
	if row.Value.Kind == meetpb.Poll_QUICK {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	table, prefix := s.ballotsOf(row)
	for {
		p, ok := s.polls.Get(row.ID)
		switch {
		case !ok || p.OpenedMs != row.Value.OpenedMs:
			return errNoPoll
		case p.Cancellation != meetpb.Poll_NONE:
			return errCancelled
		case p.State == meetpb.Poll_CLOSED && !p.Roll[b.Number].Voted:
			return errClosed
		case p.State == meetpb.Poll_CLOSED:
			stored, arrived := table.Await(ctx, prefix+slot) // the count may have overtaken it on its way here
			if !arrived {
				return errUnconfirmed
			}
			if !bytes.Equal(stored.Attempt, b.attempt()) {
				return errVoted
			}
			return nil
		}
		if !pause.For(ctx, countInterval) {
			return errUnconfirmed
		}
	}
}
