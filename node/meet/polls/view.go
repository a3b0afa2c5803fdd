package polls

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/document"
	"maille/node/meet/council"
	"maille/node/meet/council/procedure"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// pollView has Counts only once the poll is closed, except that hosts follow a quick poll.
type pollView struct {
	document.Vote
	ID       string    `json:"id"`
	State    string    `json:"state"`
	Opened   time.Time `json:"opened,omitzero"`
	Turnout  int       `json:"turnout"`
	Audience string    `json:"audience,omitempty"`
	// Rules and Attendance are those of a vote when it opened. Only a vote of the members has the latter.
	Rules         *council.RulesView    `json:"rules,omitempty"`
	Attendance    *procedure.Attendance `json:"attendance,omitempty"`
	ByCastingVote bool                  `json:"by_casting_vote,omitempty"`
	Cancellation  string                `json:"cancellation,omitempty"`
	// Ballots are the caller's own, while the poll is open.
	Ballots []ballotView `json:"ballots,omitempty"`
	lists
}

// lists are in the view of a single closed vote. Hosts and co-hosts also get those of a running one, without choices.
type lists struct {
	Roll          []voterView       `json:"roll,omitempty"`
	Absent        []voterView       `json:"absent,omitempty"`
	NotTakingPart []voterView       `json:"not_taking_part,omitempty"`
	Receipts      []*meetpb.Receipt `json:"receipts,omitempty"`
	// Withheld is the number of entries whose participants the caller may not know.
	Withheld int `json:"withheld,omitempty"`
}

type ballotView struct {
	Number   int    `json:"number"`
	ProxyFor string `json:"proxy_for,omitempty"`
	Cast     bool   `json:"cast"`
}

// voterView has the fields of a meetpb.Voter.
type voterView struct {
	// Number is the ballot's place in the roll.
	Number      int    `json:"number"`
	Member      uint32 `json:"member,omitempty"`
	Name        string `json:"name"`
	ProxyFor    string `json:"proxy_for,omitempty"`
	ProxyErased bool   `json:"proxy_erased,omitempty"`
	Voted       bool   `json:"voted"`
	// Choice is only set in a roll call.
	Choice   *uint32 `json:"choice,omitempty"`
	Matched  bool    `json:"matched,omitempty"`
	InRoom   bool    `json:"in_room,omitempty"`
	Recorded bool    `json:"recorded,omitempty"`
	Hidden   bool    `json:"hidden,omitempty"`
}

func resultOf(p *meetpb.Poll) document.Vote {
	outcome, _ := procedure.OutcomeOf(p)
	return document.Vote{
		Kind: kinds[p.Kind], Question: p.Question, Choices: p.Choices, Counts: p.Counts, Electorate: len(p.Roll),
		Outcome: outcome,
	}
}

func summarise(row pollRow) pollView {
	p := row.Value
	v := pollView{
		Vote: resultOf(p), ID: path.Base(row.ID), State: strings.ToLower(p.State.String()), Cancellation: reasonOf(p),
	}
	_, v.ByCastingVote = procedure.OutcomeOf(p)
	if p.OpenedMs != 0 {
		v.Opened, v.Audience = time.UnixMilli(p.OpenedMs).UTC(), strings.ToLower(p.Audience.String())
	}
	if p.Rules != nil {
		v.Rules = new(council.ViewOf(p.Rules))
	}
	if procedure.OfMembers(p) {
		v.Attendance = new(procedure.AttendanceOf(p))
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
		slot, entitled := slotOf(row.Value, a, ballot{Number: number})
		if !entitled {
			continue
		}
		b := ballotView{Number: number}
		_, b.Cast = table.Encoded(prefix + slot)
		if row.Value.Kind != meetpb.Poll_QUICK {
			b.ProxyFor = row.Value.Roll[number].ProxyFor
		}
		own = append(own, b)
	}
	return own
}

// overview is the response to GET /polls. It is the same whether or not polls exist that the caller may not see.
type overview struct {
	// Current is the poll that was opened last in this meeting.
	Current *pollView `json:"current"`
	// Earlier is true if the parameter "all" would add Others, which are the drafts and the earlier results.
	Earlier bool       `json:"earlier,omitempty"`
	Others  []pollView `json:"others,omitempty"`
}

func (s *Service) list(c *webapi.Call) (any, error) {
	r, all := s.readerOf(c), c.R.URL.Query().Has("all")
	chairs := all && c.Role().Moderates()
	read := s.agendaOf
	if chairs { // they must see their own last change
		if err := s.api.Limits.Action(c); err != nil {
			return nil, err
		}
		read = s.readAgenda
	}
	a := read(c.Meeting.Id)
	var out overview
	for _, row := range slices.Backward(a.rows) {
		switch p := row.Value; {
		case !r.maySee(p):
		case out.Current == nil && (isRunning(p) || c.Controls.IsCurrent(p.Round, p.OpenedMs)):
			out.Current = new(s.current(r, row, a.turnout, chairs))
		case all:
			out.Earlier, out.Others = true, append(out.Others, summarise(row))
		default:
			out.Earlier = true
			return out, nil
		}
	}
	slices.Reverse(out.Others)
	return out, nil
}

func (s *Service) current(r reader, row pollRow, turnout int, chairs bool) pollView {
	v := summarise(row)
	if !isRunning(row.Value) {
		return v
	}
	v.Turnout, v.Ballots = turnout, s.ownBallots(row, r.Pass.Attendee)
	if !chairs {
		return v
	}
	table, prefix := s.ballotsOf(row)
	if row.Value.Kind == meetpb.Poll_QUICK {
		v.Counts = make([]uint32, len(row.Value.Choices))
		for _, answer := range table.List(prefix) {
			v.Counts[answer.Value.Choice]++
		}
	}
	v.lists = r.listsOf(row.Value)
	for i, voter := range v.Roll {
		b, cast := table.Get(prefix + strconv.Itoa(voter.Number))
		v.Roll[i].Voted, v.Roll[i].Recorded = cast, b.GetRecorded()
	}
	return v
}

// show adds the published lists of a closed vote.
func (s *Service) show(c *webapi.Call) (any, error) {
	r := s.readerOf(c)
	row, err := s.lookUp(c)
	if err != nil || !r.maySee(row.Value) {
		return nil, cmp.Or[error](err, errNoPoll)
	}
	v := summarise(row)
	if row.Value.State == meetpb.Poll_CLOSED && v.Outcome != document.Cancelled {
		v.lists = r.listsOf(row.Value)
	}
	return v, nil
}

// listsOf names no other members while it withholds any, because the rest of a public list would be those.
func (r reader) listsOf(p *meetpb.Poll) lists {
	describe := func(voters []*meetpb.Voter) (views []voterView) {
		for number, v := range voters {
			view := voterView{
				Number: number, Member: v.Member, Name: v.Name, ProxyFor: v.ProxyFor, ProxyErased: v.ProxyErased,
				Voted: v.Voted, Matched: v.Matched, InRoom: v.InRoom, Recorded: v.Recorded, Hidden: v.Hidden,
			}
			if p.Kind == meetpb.Poll_ROLL_CALL && v.Voted {
				view.Choice = &v.Choice
			}
			if r.mayKnowOf(v) {
				views = append(views, view)
			}
		}
		return views
	}
	l := lists{Roll: describe(p.Roll), Receipts: p.Receipts}
	notTakingPart := describe(p.NotTakingPart)
	l.Withheld = len(p.Roll) - len(l.Roll) + len(p.NotTakingPart) - len(notTakingPart)
	if l.Withheld == 0 {
		l.Absent, l.NotTakingPart = describe(p.Absent), notTakingPart
	}
	return l
}
