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
	errIncomplete = webapi.Invalid("a poll needs an id, a question, and the kind quick, roll_call or secret")
	errChanged    = webapi.Fail(http.StatusConflict, "poll_changed", "another host has changed this poll; read it again")
	errOpened     = webapi.Fail(http.StatusConflict, "poll_opened", "this poll has been opened, and is no longer a draft")
)

// wording is what a host writes of a poll. A field that a request leaves out is nil.
type wording struct {
	Kind     *document.VoteKind
	Question *string
	Choices  *[]string
}

// differs reports whether a poll has another value in any of the given fields.
func (w wording) differs(p *meetpb.Poll) bool {
	return w.Kind != nil && *w.Kind != kinds[p.Kind] ||
		w.Question != nil && *w.Question != p.Question ||
		w.Choices != nil && !slices.Equal(*w.Choices, p.Choices)
}

func wordingOf(p *meetpb.Poll) wording { return wording{&kinds[p.Kind], &p.Question, &p.Choices} }

// applyTo returns a valid draft that has the given fields, and the others of base.
func (w wording) applyTo(base wording) (*meetpb.Poll, error) {
	kind := slices.Index(kinds, *cmp.Or(w.Kind, base.Kind, new(document.VoteKind)))
	choices := *cmp.Or(w.Choices, base.Choices, new([]string))
	question, err := webapi.CleanText("question", *cmp.Or(w.Question, base.Question, new(string)), questionLimit)
	switch {
	case err != nil:
		return nil, err
	case kind < 0 || question == "":
		return nil, errIncomplete
	case kinds[kind] != document.QuickPoll:
		choices = nil
	case len(choices) < 2 || len(choices) > choiceLimit:
		return nil, webapi.Invalid("a poll has 2 to %d choices", choiceLimit)
	}
	p := &meetpb.Poll{Kind: meetpb.Poll_Kind(kind), Question: question}
	for _, text := range choices {
		choice, err := webapi.CleanText("choice", text, answerLimit)
		if err != nil || choice == "" {
			return nil, cmp.Or(err, webapi.Invalid("a choice is empty"))
		}
		p.Choices = append(p.Choices, choice)
	}
	return p, nil
}

// draftRequest is the body of POST /polls.
type draftRequest struct {
	ID string
	wording
	// Seen makes the request a change to an existing draft. It has the values that the host saw in the changed fields.
	Seen *wording
}

// revise returns the draft that replaces old, which is nil if no poll has the request's ID.
func (q draftRequest) revise(old *meetpb.Poll) (*meetpb.Poll, error) {
	switch {
	case old != nil && old.State != meetpb.Poll_DRAFT:
		return nil, errOpened
	case q.Seen == nil:
		return q.applyTo(wording{})
	case old == nil:
		return nil, errNoPoll
	}
	p, err := q.applyTo(wordingOf(old))
	if q.Seen.differs(old) && (err != nil || wordingOf(p).differs(old)) { // a retry changes nothing
		return nil, errChanged
	}
	return p, err
}

// create adds a draft, or changes the one with the same ID.
func (s *Service) create(c *webapi.Call) (any, error) {
	var q draftRequest
	if err := cmp.Or(c.Decode(&q), s.api.Limits.Write(c)); err != nil {
		return nil, err
	}
	if !validID.MatchString(q.ID) {
		return nil, errIncomplete
	}
	c.Setting = q.ID
	if s.api.Restricted(c.Room) {
		return nil, webapi.ErrRestricted
	}
	if q.Seen != nil && !s.api.CatchUp() { // or else an outdated draft would look like a conflict
		return nil, webapi.ErrUnavailable
	}
	id := c.Meeting.Id
	key := id + "/" + q.ID
	return nil, s.change(c.Ctx, id, func(tx *store.Tx) error {
		old, exists := s.polls.Get(key)
		p, err := q.revise(old)
		full := s.polls.Count(meetingLabel(id)) >= pollLimit || s.polls.Count(shardLabel(id)) >= shardPollLimit
		switch {
		case err != nil:
			return err
		case isForbidden(p.Kind, s.councils.Of(id).Rules):
			return errSecretForbidden
		case !exists && full:
			return errTooMany
		}
		p.Meeting, p.CreatedMs = id, cmp.Or(old.GetCreatedMs(), s.api.Now().UnixMilli())
		return s.commit(c.Ctx, tx, pollRow{ID: key, Value: p})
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

// remove deletes a draft or a result. It also discards a vote that cannot be counted. With the parameter "draft",
// it only deletes a draft.
func (s *Service) remove(c *webapi.Call) (any, error) {
	c.Setting = webapi.Truncate(c.R.PathValue("item"), webapi.NameLimit)
	var removed *meetpb.Poll
	err := s.change(c.Ctx, c.Meeting.Id, func(tx *store.Tx) error {
		p, ok := s.polls.Get(keyOf(c))
		switch {
		case !ok, !s.readerOf(c).maySee(p):
			return nil
		case p.State != meetpb.Poll_DRAFT && c.R.URL.Query().Has("draft"):
			return errOpened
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
