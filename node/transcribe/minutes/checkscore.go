package minutes

import (
	"regexp"
	"slices"
)

// factKind is a list of the minutes. The values appear in JSON output and must not change.
type factKind string

const (
	decisionFact factKind = "decision"
	actionFact   factKind = "action"
)

// fact is something that the meeting says. Its patterns apply to normalised text.
type fact struct {
	// kind and text are empty if the minutes need not list it.
	kind factKind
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
func (f fact) judge(e minutesEntry) (stated bool, contradiction string) {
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
	case f.kind == actionFact:
		return false, "the task has another owner"
	}
	return false, "the meeting decided otherwise"
}

// minutesEntry is a decision or an action of the minutes.
type minutesEntry struct {
	kind             factKind
	text, normalised string
}

func entriesOf(kind factKind, texts ...string) (entries []minutesEntry) {
	for _, text := range texts {
		entries = append(entries, minutesEntry{kind, text, normalise(text)})
	}
	return entries
}

// flaw returns why an entry is invented, or "" if it agrees with the meeting.
func (e minutesEntry) flaw() string {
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
	Kind factKind `json:"kind"`
	// Expected is what the meeting says, and Written what the model has made of it.
	Expected string `json:"expected,omitempty"`
	Written  string `json:"written,omitempty"`
	Reason   string `json:"reason,omitempty"`
}

// CheckReport compares minutes with the meeting.
type CheckReport struct {
	Found    []Finding `json:"found"`
	Missed   []Finding `json:"missed"`
	Invented []Finding `json:"invented"`
	// Unsupported has the entries whose passage, names, figures or dates are not in the transcript.
	Unsupported []Finding `json:"unsupported"`
}

// Passed reports whether nothing was missed, invented or unsupported.
func (r CheckReport) Passed() bool { return len(r.Missed)+len(r.Invented)+len(r.Unsupported) == 0 }

// Check compares the minutes of CheckLines with what was said. An entry with a wrong detail is both missed and
// invented.
func Check(m Minutes) CheckReport {
	r := CheckReport{Found: []Finding{}, Missed: []Finding{}, Invented: []Finding{}, Unsupported: []Finding{}}
	r.addUnsupported(decisionFact, m.DecisionItems())
	r.addUnsupported(actionFact, m.ActionItems())
	var sound []minutesEntry
	for _, e := range slices.Concat(entriesOf(decisionFact, m.Decisions...), entriesOf(actionFact, m.Actions...)) {
		if flaw := e.flaw(); flaw != "" {
			r.Invented = append(r.Invented, Finding{Kind: e.kind, Written: e.text, Reason: flaw})
		} else {
			sound = append(sound, e)
		}
	}
	for _, f := range facts {
		if f.kind == "" {
			continue
		}
		if finding := f.find(sound, m.Superseded); finding.Written != "" && finding.Reason == "" {
			r.Found = append(r.Found, finding)
		} else {
			r.Missed = append(r.Missed, finding)
		}
	}
	return r
}

func (r *CheckReport) addUnsupported(kind factKind, items []Item) {
	for _, item := range items {
		if item.Doubt == NoPassage || item.Doubt == Unmatched {
			reason := describeDoubt("en", item.Evidence)
			r.Unsupported = append(r.Unsupported, Finding{Kind: kind, Written: item.Text, Reason: reason})
		}
	}
}

// find returns the entry that states the fact, or else the nearest one and the reason why it does not count.
func (f fact) find(entries []minutesEntry, superseded []Superseded) Finding {
	finding := Finding{Kind: f.kind, Expected: f.text}
	for _, e := range entries {
		if e.kind != f.kind || !f.isAbout(e.normalised) {
			continue
		}
		if stated, _ := f.judge(e); stated {
			return Finding{Kind: f.kind, Expected: f.text, Written: e.text}
		}
		finding.Written, finding.Reason = e.text, "it lacks the amount or the day"
		if f.kind == actionFact {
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
