package capacity

import (
	"fmt"
	"slices"
	"strings"
)

// Limit names what ended a search. The values are part of the JSON output.
type Limit string

// With the last three, the server's capacity may be higher than the result.
const (
	Goal        Limit = "goal"        // a goal was missed
	Shed        Limit = "shed"        // the frame rate or the resolution fell
	Connections Limit = "connections" // participants could not join, or were disconnected
	Generator   Limit = "generator"   // the load generator could not keep up
	Maximum     Limit = "maximum"     // Search.Max passed
	Interrupted Limit = "interrupted"
)

var descriptions = map[Limit]string{
	Goal:        "a goal was missed",
	Shed:        "video was shed",
	Connections: "connections failed",
	Generator:   "the load generator was the limit",
	Maximum:     "the search reached its maximum size",
	Interrupted: "the search was interrupted",
}

// Report is the result of a search.
type Report struct {
	Command string `json:"command,omitempty"`
	// Participants and Meetings are the largest size that passed, or 0.
	Participants int `json:"participants"`
	Meetings     int `json:"meetings"`
	// FailedAt is the smallest number of participants that failed, or 0. Limit and Reasons say why.
	FailedAt int      `json:"failed_at"`
	Limit    Limit    `json:"limit"`
	Reasons  []string `json:"reasons"`
	// Steps holds the last measurement of each size, smallest first.
	Steps []Step `json:"steps"`
}

func (r *Report) add(s Step) {
	r.Steps = append(r.Steps, s)
	slices.SortFunc(r.Steps, func(a, b Step) int { return a.Meetings - b.Meetings })
}

// Capacity describes the largest size that passed.
func (r *Report) Capacity() string {
	if r.Meetings == 0 {
		return "no size passed"
	}
	text := fmt.Sprintf("%d participants in meetings of %d", r.Participants, r.Participants/r.Meetings)
	if r.Limit == Generator || r.FailedAt == 0 {
		return "at least " + text
	}
	return text
}

// Cause describes what ended the search.
func (r *Report) Cause() string {
	if r.FailedAt == 0 {
		return descriptions[r.Limit]
	}
	return fmt.Sprintf("at %d participants, %s (%s)", r.FailedAt, descriptions[r.Limit], strings.Join(r.Reasons, "; "))
}

// Warnings returns what disturbed the generator's machine at the size that failed.
func (r *Report) Warnings() (out []string) {
	if i := slices.IndexFunc(r.Steps, func(s Step) bool { return s.Participants == r.FailedAt }); i >= 0 {
		for _, w := range r.Steps[i].Warnings {
			out = append(out, w+"; a server on the generator's machine may have been short of CPU time")
		}
	}
	return out
}
