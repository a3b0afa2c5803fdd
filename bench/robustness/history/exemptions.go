package history

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// Exemption counts the cases of one invariant, and how many of them the checker excused.
type Exemption struct {
	Invariant     Invariant
	Exempt, Cases int
}

func (e Exemption) String() string {
	return fmt.Sprintf("%s: %d of %d cases exempt (%.1f%%)", e.Invariant, e.Exempt, e.Cases, 100*float64(e.Exempt)/float64(e.Cases))
}

// Exemptions returns the invariants that have exempt cases, sorted by name.
func (c Counts) Exemptions() (out []Exemption) {
	invariants := make(map[Invariant]bool)
	for name := range c {
		if invariant, _, ok := strings.Cut(name, exemptLabel); ok {
			invariants[Invariant(invariant)] = true
		}
	}
	for _, invariant := range slices.Sorted(maps.Keys(invariants)) {
		out = append(out, c.exemption(invariant))
	}
	return out
}

func (c Counts) exemption(invariant Invariant) Exemption {
	exempt := 0
	for name, n := range c {
		if strings.HasPrefix(name, string(invariant)+exemptLabel) {
			exempt += n
		}
	}
	return Exemption{invariant, exempt, exempt + c[string(invariant)+checkedLabel]}
}

// Exceeds reports whether more cases are exempt than an accepted percentage explains. A seed does not fix goroutine
// scheduling, so there is a margin, which shrinks with the number of runs: 44% for 34 runs, and 14% for 2,350.
func (e Exemption) Exceeds(percent float64, runs int) bool {
	const strayCases = 4 // what one unlucky run can add to a rare exemption
	margin := 0.1 + 2/math.Sqrt(float64(runs))
	return float64(e.Exempt) > percent/100*float64(e.Cases)*(1+margin)+strayCases
}

const (
	// minSampleSize is the usual number of independent runs from which their mean is treated as normally distributed.
	minSampleSize = 30
	// criticalScore is the 99% quantile of Student's t distribution for minSampleSize runs. Larger samples have less.
	criticalScore = 2.46
)

// SignificantlyExempt reports whether independent runs show, with 99% confidence, that more than percent of an
// invariant's cases are exempt. One fault exempts many cases together, so the unit of this one-sided t-test is the run,
// not the case. It is false for fewer than 30 runs.
func SignificantlyExempt(runs []Counts, invariant Invariant, percent float64) bool {
	if len(runs) < minSampleSize {
		return false
	}
	var sum, squares float64
	for _, run := range runs {
		e := run.exemption(invariant)
		excess := float64(e.Exempt) - percent/100*float64(e.Cases)
		sum, squares = sum+excess, squares+excess*excess
	}
	n := float64(len(runs))
	variance := max(0, squares-sum*sum/n) / (n - 1) // rounding can make the difference negative
	return sum/n > criticalScore*math.Sqrt(variance/n)
}
