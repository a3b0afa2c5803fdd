// Package decisionrecord lays out a meeting's votes as a French "relevé des décisions" does: for each sitting, who was
// present, represented and absent, and then each decision with its figures and names. It does no I/O.
package decisionrecord

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/document"
	"maille/node/meet/council/procedure"
	"maille/node/web"
	meetpb "maille/proto/meet"
)

// recordedMark follows the name of a member whose vote the chair or the clerk has entered.
const recordedMark = "*"

// Record is a document while it is written.
type Record struct {
	d        *document.Document
	language web.Language
	words    document.VoteTexts
	zone     *time.Location

	// The remaining fields describe the sitting so far.
	sittingMs, lastMs int64
	decisions         int
	// known has each member's line in the attendance by its heading and their ID, or is nil before the first roll.
	known map[attendanceKey]string
}

// New starts the record of a meeting.
func New(language web.Language, zone *time.Location, title string) *Record {
	d := document.New(string(language), language.Text("recordTitle"), document.Meeting{Title: title})
	return &Record{d: d, language: language, words: d.VoteTexts(), zone: zone}
}

// Add appends a closed poll. They must be in the order in which they were opened.
func (r *Record) Add(p *meetpb.Poll, result document.Vote) {
	opened := time.UnixMilli(p.OpenedMs).In(r.zone)
	another := p.SittingMs != 0 && r.sittingMs != 0 && p.SittingMs != r.sittingMs
	if another || opened.Sub(time.UnixMilli(r.lastMs)) >= procedure.SittingGap {
		r.d.Add(document.Heading, r.language.Text("recordSitting", "{date}", r.d.Date(opened)))
		r.sittingMs, r.decisions, r.known = 0, 0, nil
	}
	if procedure.OfMembers(p) {
		r.addAttendance(p)
	}
	r.sittingMs, r.lastMs, r.decisions = cmp.Or(p.SittingMs, r.sittingMs), p.OpenedMs, r.decisions+1
	r.d.Add(document.Subheading, fmt.Sprintf("%d.", r.decisions), p.Question)
	r.d.Add(document.Body, r.language.Text("recordHeld",
		"{kind}", r.language.Text("poll_"+string(result.Kind)), "{time}", opened.Format("15:04")))
	if p.Audience != meetpb.Poll_EVERYONE {
		r.d.Continue(document.Plain, r.language.Text("recordAudience_"+strings.ToLower(p.Audience.String())))
	}
	switch {
	case result.Outcome == document.Cancelled:
		r.addVerdict(result.Outcome, r.language.Text("cancelled_"+strings.ToLower(p.Cancellation.String())))
	case p.Rules == nil:
		r.d.AddResult(result)
		r.addNames(p)
	default:
		r.addFigures(p)
		r.addNames(p)
	}
}

// Finish returns the document.
func (r *Record) Finish() *document.Document {
	r.d.Add(document.Notice, r.language.Text("recordNotice"))
	return r.d
}

// figure returns a label with its number.
func (r *Record) figure(label string, n int) string {
	return label + r.words.Colon + " " + strconv.Itoa(n)
}

func (r *Record) addFigureLine(figures ...string) {
	r.d.Add(document.Body, strings.Join(figures, " – "))
}

func (r *Record) addFigures(p *meetpb.Poll) {
	text, a := r.language.Text, procedure.AttendanceOf(p)
	yes, no := int(p.Counts[procedure.For]), int(p.Counts[procedure.Against])
	abstained := int(p.Counts[procedure.Abstain])
	if procedure.OfMembers(p) {
		r.addFigureLine(r.figure(text("councilInOffice"), a.Members), r.figure(text(present), a.Present),
			r.figure(text(represented), a.Represented), r.figure(text(absent), a.Absent))
		if a.NotTakingPart > 0 {
			r.d.Continue(document.Plain, "– "+r.figure(text("list_not_taking_part"), a.NotTakingPart))
		}
		r.addQuorum(p.Rules, a)
	}
	r.addFigureLine(r.figure(r.words.Electorate, len(p.Roll)), r.figure(r.words.Ballots, yes+no+abstained),
		r.figure(text("votesCast"), yes+no))
	choices := r.words.Choices()
	r.addFigureLine(r.figure(choices[procedure.For], yes), r.figure(choices[procedure.Against], no),
		r.figure(choices[procedure.Abstain], abstained))

	outcome, byCastingVote := procedure.OutcomeOf(p)
	reason := text("majorityNeeded", "{majority}", text("majority_"+strings.ToLower(p.Rules.Majority.String())))
	switch {
	case outcome == document.NoQuorum:
		reason = text("noDecision")
	case byCastingVote:
		i := slices.IndexFunc(p.Roll, func(v *meetpb.Voter) bool { return v.Member == p.Rules.CastingVote })
		reason = text("recordCastingVote", "{name}", r.nameOf(p.Roll[i].Name))
	case outcome == document.Adopted && no == 0:
		reason = text("recordUnanimous") + " " + reason
	}
	r.addVerdict(outcome, reason)
}

func (r *Record) addQuorum(rules *meetpb.Rules, a procedure.Attendance) {
	if rules.Quorum == meetpb.Rules_NONE {
		return
	}
	verdict, counted := "quorumReached", "quorumOfPresent"
	if !a.Quorate {
		verdict = "quorumMissed"
	}
	if rules.ProxiesCount {
		counted = "quorumWithProxies"
	}
	r.d.Add(document.Body, r.language.Text(verdict)+r.words.Colon,
		r.language.Text(counted, "{n}", strconv.Itoa(a.Counted), "{required}", strconv.Itoa(a.Required)))
}

func (r *Record) addVerdict(outcome document.Outcome, reason string) {
	r.d.Add(document.Body)
	r.d.Continue(document.Bold, r.words.Outcome(outcome)+".")
	r.d.Continue(document.Plain, reason)
}

func (r *Record) nameOf(name string) string { return cmp.Or(name, r.language.Text("voteErased")) }

// ballotOf names the member whose ballot it is, and who holds it.
func (r *Record) ballotOf(v *meetpb.Voter) string {
	if !procedure.IsProxy(v) {
		return r.nameOf(v.Name)
	}
	return r.language.Text("voteByProxy", "{name}", r.nameOf(v.ProxyFor), "{holder}", r.nameOf(v.Name))
}

// addNames lists the voters by their choice, or by whether they have voted in secret.
func (r *Record) addNames(p *meetpb.Poll) {
	byChoice, anyRecorded := make([][]string, len(r.words.Choices())), false
	var voted, silent, notTakingPart []string
	for _, v := range p.Roll {
		switch name := r.ballotOf(v); {
		case !v.Voted:
			silent = append(silent, name)
		case p.Kind == meetpb.Poll_SECRET:
			voted = append(voted, name)
		case v.Recorded:
			byChoice[v.Choice], anyRecorded = append(byChoice[v.Choice], name+recordedMark), true
		default:
			byChoice[v.Choice] = append(byChoice[v.Choice], name)
		}
	}
	for _, v := range p.NotTakingPart {
		notTakingPart = append(notTakingPart, r.nameOf(v.Name))
	}
	for choice, label := range r.words.Choices() {
		r.addList(label, byChoice[choice])
	}
	r.addList(r.language.Text("list_voted"), voted)
	r.addList(r.language.Text("list_silent"), silent)
	r.addList(r.language.Text("list_not_taking_part"), notTakingPart)
	if anyRecorded {
		r.d.Add(document.Notice, recordedMark, r.language.Text("voteRecordedNote"))
	}
	for choice, label := range r.words.Choices() {
		var codes []string
		for _, receipt := range p.Receipts {
			if int(receipt.Choice) == choice {
				codes = append(codes, receipt.Code)
			}
		}
		if len(codes) > 0 {
			r.d.Add(document.Notice, r.language.Text("voteReceipts")+", "+label+r.words.Colon, strings.Join(codes, " "))
		}
	}
}

// addList appends a paragraph of names with their number, unless there are none.
func (r *Record) addList(label string, names []string) {
	if len(names) == 0 {
		return
	}
	separator := ", "
	if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(name, ",") }) {
		separator = strings.Replace(r.words.Colon, ":", "; ", 1) // French has a space before both
	}
	r.d.Add(document.Body)
	r.d.Continue(document.Bold, fmt.Sprintf("%s (%d)%s", label, len(names), r.words.Colon))
	r.d.Continue(document.Plain, strings.Join(names, separator))
}
