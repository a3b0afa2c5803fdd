package robustness

import (
	"fmt"
	"testing"

	"maille/bench/robustness/history"
)

// shares holds a percentage for each invariant.
type shares map[history.Invariant]float64

// The percentage of each invariant's cases that the checker exempts; 0 if it is not listed. Lower a figure when the
// product improves. Raising one weakens a guarantee.
var (
	exemptInSeeds     = shares{history.Acknowledged: 1, history.Delivery: 8.1, history.Sessions: 21}
	exemptInSchedules = shares{history.Acknowledged: 8.3, history.Delivery: 10.4, history.Sessions: 31}
	// These seeds end more sessions whose node is lost, with either version of the SDK.
	exemptInEarlyResendSeeds = shares{history.Acknowledged: 1, history.Delivery: 6.5, history.Sessions: 26}
	// Single servers and meetings that open without a quorum meet more double faults.
	exemptInServiceSeeds = shares{
		history.Acknowledged: 6, history.Delivery: 6, history.Names: 1, history.Sessions: 12,
	}
	// Each move ends a session, whose node may be lost later. A companion stays behind when a sender moves.
	exemptInCouncilSeeds = shares{history.Acknowledged: 6, history.Delivery: 9, history.Names: 1, history.Sessions: 24}
	// A thawed node can only estimate the times of the frames that have waited in its socket.
	exemptInRecordingSeeds = shares{history.Timeline: 0.5, history.Preserved: 0.2}
)

// representativeSeeds is the size from which any range of seeds has about the accepted shares.
const representativeSeeds = 200

// excessExemptions describes the invariants with more exempt cases than accepted. If the runs are not representative,
// the choice of seeds could explain an excess, so it must also be statistically significant.
func excessExemptions(runs []history.Counts, accepted shares, representative bool) []string {
	var problems []string
	for _, e := range total(runs).Exemptions() {
		percent := accepted[e.Invariant]
		if e.Exceeds(percent, len(runs)) && (representative || history.SignificantlyExempt(runs, e.Invariant, percent)) {
			const format = "%v, up from %v%%: the nodes lose more, or the checker excuses more"
			problems = append(problems, fmt.Sprintf(format, e, percent))
		}
	}
	return problems
}

// The acceptance group "simulation" runs 40 service seeds. Delivery may be exempt in 6% of their cases.
func TestExcessExemptionsInServiceSeeds(t *testing.T) {
	const casesPerRun = 100
	for _, tt := range []struct {
		name             string
		runs             int
		affected, exempt int // so many runs have so many exempt cases, and the others have none
		representative   bool
		fails            bool
	}{
		{name: "the accepted share", runs: 40, affected: 20, exempt: 12},
		{name: "within the margin for scheduling", runs: 40, affected: 40, exempt: 8},
		{name: "every run loses 9%", runs: 40, affected: 40, exempt: 9, fails: true},
		{name: "twice the accepted share", runs: 40, affected: 20, exempt: 24, fails: true},
		{name: "four unlucky seeds", runs: 40, affected: 4, exempt: 100},
		{name: "the same if representative", runs: 40, affected: 4, exempt: 100, representative: true, fails: true},
		{name: "the replay of one seed", runs: 1, affected: 1, exempt: 100},
	} {
		runs := make([]history.Counts, tt.runs)
		for i := range runs {
			exempt := 0
			if i < tt.affected {
				exempt = tt.exempt
			}
			runs[i] = history.Counts{"delivery: exempt, double fault": exempt, "delivery: checked": casesPerRun - exempt}
		}
		if got := excessExemptions(runs, exemptInServiceSeeds, tt.representative); (len(got) > 0) != tt.fails {
			t.Errorf("%s: got %q", tt.name, got)
		}
	}
}
