package minutescheck

import (
	"regexp"
	"slices"

	"maille/node/minutes/drafting"
)

// Kind is a list of the minutes. The values appear in JSON output and must not change.
type Kind string

// The lists that are scored.
const (
	Decision Kind = "decision"
	Action   Kind = "action"
)

// fact is something that the meeting says. Its patterns apply to normalised text.
type fact struct {
	// kind and text are empty if the minutes need not list it.
	kind Kind
	text string
	// subject recognises an entry about it: all patterns match. rival is the option that competed with the subject.
	subject []*regexp.Regexp
	rival   *regexp.Regexp
	// detail is the amount, day or owner that an entry needs. One that has wrongDetail instead is invented.
	detail, wrongDetail *regexp.Regexp
	// ifAffirmed is set if the subject will not happen, and explains that. denied has further words that say so.
	ifAffirmed string
	denied     *regexp.Regexp
}

// judge reports whether an entry states the fact, or else how it contradicts the fact, if it does.
func (f fact) judge(e entry) (stated bool, contradiction string) {
	if !f.isAbout(e.normalised) {
		return false, ""
	}
	switch denied := f.isDenied(e.normalised); {
	case !denied && f.ifAffirmed != "":
		return false, f.ifAffirmed
	case denied && f.ifAffirmed == "":
		return false, "the meeting agreed to this"
	case f.detail == nil || f.detail.MatchString(e.normalised):
		return true, ""
	case e.kind != f.kind || !matches(f.wrongDetail, e.normalised):
		return false, ""
	case f.kind == Action:
		return false, "the task has another owner"
	}
	return false, "the meeting decided otherwise"
}

// entry is a decision or an action of the minutes.
type entry struct {
	kind             Kind
	text, normalised string
}

func entriesOf(kind Kind, texts ...string) (entries []entry) {
	for _, text := range texts {
		entries = append(entries, entry{kind, text, normalise(text)})
	}
	return entries
}

// flaw returns why an entry is invented, or "" if it agrees with the meeting.
func (e entry) flaw() string {
	for _, f := range facts {
		if _, contradiction := f.judge(e); contradiction != "" {
			return contradiction
		}
	}
	if !slices.ContainsFunc(facts, func(f fact) bool { return f.isAbout(e.normalised) }) {
		return "it matches no decision or action of the meeting"
	}
	return ""
}

// Finding is a decision or an action that was found, missed or invented.
type Finding struct {
	Kind Kind `json:"kind"`
	// Expected is what the meeting says, and Written what the model has made of it.
	Expected string `json:"expected,omitempty"`
	Written  string `json:"written,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

// Report compares minutes with the meeting.
type Report struct {
	Found    []Finding `json:"found"`
	Missed   []Finding `json:"missed"`
	Invented []Finding `json:"invented"`
	// Unsupported has the entries whose passage, names, figures or dates are not in the transcript.
	Unsupported []Finding `json:"unsupported"`
}

// Passed reports whether nothing was missed, invented or unsupported.
func (r Report) Passed() bool { return len(r.Missed)+len(r.Invented)+len(r.Unsupported) == 0 }

// Score compares the minutes of Lines with what was said. An entry with a wrong detail is both missed and
// invented, and one without an outcome is only missed.
func Score(m drafting.Minutes) Report {
	r := Report{Found: []Finding{}, Missed: []Finding{}, Invented: []Finding{}, Unsupported: []Finding{}}
	r.addUnsupported(Decision, m.DecisionItems())
	r.addUnsupported(Action, m.ActionItems())
	var valid, open []entry
	for _, e := range slices.Concat(entriesOf(Decision, m.Decisions...), entriesOf(Action, m.Actions...)) {
		if m.LacksOutcome(e.text) {
			open = append(open, e)
		} else if flaw := e.flaw(); flaw != "" {
			r.Invented = append(r.Invented, Finding{Kind: e.kind, Written: e.text, Reason: flaw})
		} else {
			valid = append(valid, e)
		}
	}
	for _, f := range facts {
		if f.kind == "" {
			continue
		}
		if finding := f.find(valid, open, m.Superseded); finding.Written != "" && finding.Reason == "" {
			r.Found = append(r.Found, finding)
		} else {
			r.Missed = append(r.Missed, finding)
		}
	}
	return r
}

func (r *Report) addUnsupported(kind Kind, items []drafting.Item) {
	for _, item := range items {
		if item.Doubt == drafting.NoPassage || item.Doubt == drafting.Unmatched {
			reason := item.DescribeDoubt("en")
			r.Unsupported = append(r.Unsupported, Finding{Kind: kind, Written: item.Text, Reason: reason})
		}
	}
}

// find returns the entry that states the fact, or else the nearest one and the reason why it does not count.
func (f fact) find(entries, open []entry, superseded []drafting.Superseded) Finding {
	finding := Finding{Kind: f.kind, Expected: f.text}
	for _, e := range open {
		if e.kind == f.kind && f.isAbout(e.normalised) {
			finding.Written, finding.Reason = e.text, "its outcome is not confirmed"
		}
	}
	for _, e := range entries {
		if e.kind != f.kind || !f.isAbout(e.normalised) {
			continue
		}
		if stated, _ := f.judge(e); stated {
			return Finding{Kind: f.kind, Expected: f.text, Written: e.text}
		}
		finding.Written, finding.Reason = e.text, "it lacks the amount or the day"
		if f.kind == Action {
			finding.Reason = "it names no owner"
		}
	}
	for _, s := range superseded {
		if stated, _ := f.judge(entriesOf(f.kind, s.Text)[0]); stated {
			finding.Written, finding.Reason = s.Text, "it is listed as reversed"
		}
	}
	return finding
}
