package fasttest

import (
	"fmt"
	"testing"
	"testing/synctest"
)

// RunSeeds runs a test in a synctest bubble for each seed of a range such as "1-500".
func RunSeeds(t *testing.T, seeds string, test func(t *testing.T, seed uint64)) {
	var first, last uint64
	if _, err := fmt.Sscanf(seeds, "%d-%d", &first, &last); err != nil {
		t.Fatalf("the seeds %q are not a range such as 1-500: %v", seeds, err)
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, seed) }) })
	}
}
