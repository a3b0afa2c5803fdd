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
	exempt := make(map[string]int)
	for name, n := range c {
		if invariant, _, ok := strings.Cut(name, exemptLabel); ok {
			exempt[invariant] += n
		}
	}
	for _, name := range slices.Sorted(maps.Keys(exempt)) {
		out = append(out, Exemption{Invariant(name), exempt[name], exempt[name] + c[name+checkedLabel]})
	}
	return out
}

// Exceeds reports whether more cases are exempt than an accepted percentage explains. A seed does not fix goroutine
// scheduling, so there is a margin, which shrinks with the number of runs: 44% for 34 runs, and 14% for 2,350.
func (e Exemption) Exceeds(percent float64, runs int) bool {
	const strayCases = 4 // what one unlucky run can add to a rare exemption
	margin := 0.1 + 2/math.Sqrt(float64(runs))
	return float64(e.Exempt) > percent/100*float64(e.Cases)*(1+margin)+strayCases
}
