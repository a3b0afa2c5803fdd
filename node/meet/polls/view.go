package polls

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/room/disclosure"
	"maille/node/transcribe/document"
	meetpb "maille/proto/meet"
)

// cacheLife is how old a turnout can be. Without the cache, each request of an audience would count its answers.
const cacheLife = time.Second

// latest is the poll that a meeting opened last. Its Value is nil if there is none, and must not be modified.
type latest struct {
	pollRow
	turnout int
}

// latestCache is ready to use in its zero value.
type latestCache struct {
	mu       sync.Mutex // guards the fields below
	since    time.Time
	meetings map[string]*cached
}

type cached struct {
	once sync.Once // its function never waits
	latest
}

func (l *latestCache) entry(meeting string, now time.Time) *cached {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) >= cacheLife {
		l.since, l.meetings = now, make(map[string]*cached)
	}
	if l.meetings[meeting] == nil {
		l.meetings[meeting] = new(cached)
	}
	return l.meetings[meeting]
}

func (l *latestCache) forget(meeting string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.meetings, meeting)
}

func (s *Service) latestOf(meeting string) latest {
	c := s.latest.entry(meeting, time.Now())
	c.once.Do(func() {
		c.pollRow = s.lastOpened(meeting)
		if c.Value != nil && isRunning(c.Value) {
			table, prefix := s.ballotsOf(c.pollRow)
			c.turnout = table.CountUnder(prefix)
		}
	})
	return c.latest
}

func (s *Service) lastOpened(meeting string) (last pollRow) {
	for _, row := range s.polls.List(meeting + "/") {
		if row.Value.OpenedMs > last.Value.GetOpenedMs() {
			last = row
		}
	}
	return last
}

// pollView has Counts only once the poll is closed, except that hosts follow a quick poll.
type pollView struct {
	document.Vote
	ID      string    `json:"id"`
	State   string    `json:"state"`
	Opened  time.Time `json:"opened,omitzero"`
	Turnout int       `json:"turnout"`
	// Ballots are the caller's own, while the poll is open.
	Ballots []ballotView `json:"ballots,omitempty"`
	// Roll and Receipts are only in the view of a single closed vote.
	Roll     []voterView       `json:"roll,omitempty"`
	Receipts []*meetpb.Receipt `json:"receipts,omitempty"`
}

type ballotView struct {
	Number   int    `json:"number"`
	ProxyFor string `json:"proxy_for,omitempty"`
	Cast     bool   `json:"cast"`
}

type voterView struct {
	Name     string `json:"name"`
	ProxyFor string `json:"proxy_for,omitempty"`
	Voted    bool   `json:"voted"`
	// Choice is only set in a roll call.
	Choice *uint32 `json:"choice,omitempty"`
}

func resultOf(p *meetpb.Poll) document.Vote {
	return document.Vote{
		Kind: kinds[p.Kind], Question: p.Question, Choices: p.Choices, Counts: p.Counts, Electorate: len(p.Roll),
	}
}

func summarise(row pollRow) pollView {
	p := row.Value
	v := pollView{Vote: resultOf(p), ID: path.Base(row.ID), State: strings.ToLower(p.State.String())}
	if p.OpenedMs != 0 {
		v.Opened = time.UnixMilli(p.OpenedMs).UTC()
	}
	for _, n := range p.Counts {
		v.Turnout += int(n)
	}
	return v
}

// ownBallots returns the ballots that a person has in a poll.
func (s *Service) ownBallots(row pollRow, a rights.Attendee) (own []ballotView) {
	table, prefix := s.ballotsOf(row)
	for number := range max(len(row.Value.Roll), 1) {
		if row.Value.Kind != meetpb.Poll_QUICK && row.Value.Roll[number].Person != a.Person() {
			continue
		}
		slot, _ := slotOf(row.Value, a, number)
		b := ballotView{Number: number}
		_, b.Cast = table.Encoded(prefix + slot)
		if row.Value.Kind != meetpb.Poll_QUICK {
			b.ProxyFor = row.Value.Roll[number].ProxyFor
		}
		own = append(own, b)
	}
	return own
}

// maySee shows a poll to the hosts, and to those who were admitted when it ended or had a ballot in it.
func (s *Service) maySee(c *webapi.Call, p *meetpb.Poll) bool {
	switch {
	case c.Role() == rights.Host:
		return true
	case p.State == meetpb.Poll_DRAFT:
		return c.Role().Moderates()
	case !c.Controls.IsCurrent(p.Round, p.OpenedMs):
		return false
	}
	sinceMs := c.Controls.AdmittedSince(c.Standing, c.Proof, s.api.Now())
	reader := disclosure.Recipient{Admitted: []disclosure.Period{{From: time.UnixMilli(sinceMs)}}}
	item := disclosure.Item{Kind: disclosure.Message}
	if p.ClosedMs != 0 {
		item.Made = time.UnixMilli(p.ClosedMs)
	}
	isCaller := func(v *meetpb.Voter) bool { return v.Person == c.Pass.Attendee.Person() }
	return disclosure.Allows(reader, item) || slices.ContainsFunc(p.Roll, isCaller)
}

// list returns the current poll. With the parameter "all", hosts and co-hosts also get the drafts and earlier results.
func (s *Service) list(c *webapi.Call) (any, error) {
	var out struct {
		Current *pollView  `json:"current"`
		Others  []pollView `json:"others,omitempty"`
	}
	last := s.latestOf(c.Meeting.Id)
	if p := last.Value; p != nil && (isRunning(p) || c.Controls.IsCurrent(p.Round, p.OpenedMs)) && s.maySee(c, p) {
		out.Current = new(s.current(c, last))
	}
	if !c.Role().Moderates() || !c.R.URL.Query().Has("all") {
		return out, nil
	}
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	rows := s.polls.List(c.Meeting.Id + "/")
	slices.SortFunc(rows, byTime)
	for _, row := range rows {
		if s.maySee(c, row.Value) && (out.Current == nil || row.ID != last.ID) {
			out.Others = append(out.Others, summarise(row))
		}
	}
	if out.Current != nil && last.Value.Kind == meetpb.Poll_QUICK && isRunning(last.Value) {
		out.Current.Counts = s.liveCounts(last.pollRow)
	}
	return out, nil
}

// byTime puts the drafts first.
func byTime(a, b pollRow) int {
	return cmp.Or(cmp.Compare(a.Value.OpenedMs, b.Value.OpenedMs), cmp.Compare(a.Value.CreatedMs, b.Value.CreatedMs))
}

func (s *Service) current(c *webapi.Call, last latest) pollView {
	v := summarise(last.pollRow)
	if isRunning(last.Value) {
		v.Turnout, v.Ballots = last.turnout, s.ownBallots(last.pollRow, c.Pass.Attendee)
	}
	return v
}

func (s *Service) liveCounts(row pollRow) []uint32 {
	counts := make([]uint32, len(row.Value.Choices))
	table, prefix := s.ballotsOf(row)
	for _, answer := range table.List(prefix) {
		counts[answer.Value.Choice]++
	}
	return counts
}

// show adds the published lists of a closed vote.
func (s *Service) show(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Action(c); err != nil {
		return nil, err
	}
	row, err := s.lookUp(c)
	if err != nil || !s.maySee(c, row.Value) {
		return nil, cmp.Or[error](err, errNoPoll)
	}
	p, v := row.Value, summarise(row)
	if p.State != meetpb.Poll_CLOSED {
		return v, nil
	}
	v.Receipts = p.Receipts
	for _, voter := range p.Roll {
		line := voterView{Name: voter.Name, ProxyFor: voter.ProxyFor, Voted: voter.Voted}
		if p.Kind == meetpb.Poll_ROLL_CALL && voter.Voted {
			line.Choice = &voter.Choice
		}
		v.Roll = append(v.Roll, line)
	}
	return v, nil
}
