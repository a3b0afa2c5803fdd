package polls

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"

	"maille/node/document"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

const (
	// questionLimit and answerLimit fit a phone's screen, in characters.
	questionLimit, answerLimit = 300, 100
	// choiceLimit is the number of digits on a keypad, without 0.
	choiceLimit = 9
	// pollLimit is the number of drafts and results of one meeting, and shardPollLimit that of one owner's meetings.
	pollLimit, shardPollLimit = 100, 500
)

var (
	validID = regexp.MustCompile(`^[a-z0-9]{1,32}$`)
	kinds   = []document.VoteKind{
		meetpb.Poll_QUICK: document.QuickPoll, meetpb.Poll_ROLL_CALL: document.RollCall,
		meetpb.Poll_SECRET: document.SecretVote,
	}

	errTooMany = webapi.Fail(http.StatusConflict, "too_many_polls", fmt.Sprintf(
		"a meeting can keep %d polls and votes, and an owner %d; delete some", pollLimit, shardPollLimit))
)

func readDraft(c *webapi.Call) (pollRow, error) {
	var q struct {
		ID, Question string
		Kind         document.VoteKind
		Choices      []string
	}
	if err := c.Decode(&q); err != nil {
		return pollRow{}, err
	}
	kind := slices.Index(kinds, q.Kind)
	question, err := webapi.CleanText("question", q.Question, questionLimit)
	switch {
	case err != nil:
		return pollRow{}, err
	case !validID.MatchString(q.ID) || kind < 0 || question == "":
		return pollRow{}, webapi.Invalid("a poll needs an id, a question, and the kind quick, roll_call or secret")
	case q.Kind != document.QuickPoll:
		q.Choices = nil
	case len(q.Choices) < 2 || len(q.Choices) > choiceLimit:
		return pollRow{}, webapi.Invalid("a poll has 2 to %d choices", choiceLimit)
	}
	p := &meetpb.Poll{Meeting: c.Meeting.Id, Kind: meetpb.Poll_Kind(kind), Question: question}
	for _, text := range q.Choices {
		choice, err := webapi.CleanText("choice", text, answerLimit)
		if err != nil || choice == "" {
			return pollRow{}, cmp.Or(err, webapi.Invalid("a choice is empty"))
		}
		p.Choices = append(p.Choices, choice)
	}
	c.Setting = q.ID
	return pollRow{ID: c.Meeting.Id + "/" + q.ID, Value: p}, nil
}

// create adds a draft, or replaces the one with the same ID.
func (s *Service) create(c *webapi.Call) (any, error) {
	row, err := readDraft(c)
	if err = cmp.Or(err, s.api.Limits.Write(c)); err != nil {
		return nil, err
	}
	if s.api.Restricted(c.Room) {
		return nil, webapi.ErrRestricted
	}
	id := c.Meeting.Id
	if isForbidden(row.Value.Kind, s.councils.Of(id).Rules) {
		return nil, errSecretForbidden
	}
	return nil, s.change(c.Ctx, id, func(tx *store.Tx) error {
		old, exists := s.polls.Get(row.ID)
		full := s.polls.Count(meetingLabel(id)) >= pollLimit || s.polls.Count(shardLabel(id)) >= shardPollLimit
		switch {
		case exists && old.State != meetpb.Poll_DRAFT:
			return errRunning
		case !exists && full:
			return errTooMany
		}
		row.Value.CreatedMs = cmp.Or(old.GetCreatedMs(), s.api.Now().UnixMilli())
		return s.commit(c.Ctx, tx, row)
	})
}

// lookUp returns the poll that a route names. A node that lacks it may be behind the one that has created it.
func (s *Service) lookUp(c *webapi.Call) (pollRow, error) {
	key := keyOf(c)
	p, ok := s.polls.Get(key)
	if !ok && c.Role().Moderates() {
		if !s.api.CatchUp() {
			return pollRow{}, webapi.ErrUnavailable
		}
		p, ok = s.polls.Get(key)
	}
	if !ok || p.State == meetpb.Poll_CLOSED && !s.readerOf(c).maySee(p) {
		return pollRow{}, errNoPoll
	}
	c.Setting = c.R.PathValue("item")
	return pollRow{ID: key, Value: p}, nil
}

// remove deletes a draft or a result. It also discards a vote that cannot be counted.
func (s *Service) remove(c *webapi.Call) (any, error) {
	c.Setting = webapi.Truncate(c.R.PathValue("item"), webapi.NameLimit)
	var removed *meetpb.Poll
	err := s.change(c.Ctx, c.Meeting.Id, func(tx *store.Tx) error {
		p, ok := s.polls.Get(keyOf(c))
		switch {
		case !ok, !s.readerOf(c).maySee(p):
			return nil
		case p.State == meetpb.Poll_OPEN:
			return errRunning
		case p.State != meetpb.Poll_DRAFT && c.Role() != rights.Host:
			return webapi.ErrForbidden
		}
		removed = p
		return s.polls.CommitDeleteIn(c.Ctx, tx, keyOf(c))
	})
	if err == nil && removed.GetState() != meetpb.Poll_DRAFT {
		s.deleteBallots(pollRow{ID: keyOf(c), Value: removed})
		s.opts.Store.Scrub()
		s.announce(c.Ctx, c.Meeting.Id)
	}
	return nil, err
}

func (s *Service) deleteBallots(row pollRow) {
	table, prefix := s.ballotsOf(row)
	for _, ballot := range table.List(prefix) {
		table.Delete(ballot.ID)
	}
}
