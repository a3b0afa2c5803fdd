package history

import (
	"fmt"
	"testing"
)

func TestExemptions(t *testing.T) {
	c := &checker{Report: Report{Counts: make(Counts)}}
	for exemption, n := range map[string]int{"": 870, "double fault": 100, "session ended": 30} {
		for range n {
			c.applies(Delivery, exemption)
			c.checked(Order)
		}
	}
	all := c.Counts.Exemptions()
	if got := fmt.Sprint(all); got != "[delivery: 130 of 1000 cases exempt (13.0%)]" {
		t.Fatal(got)
	}
	for _, tt := range []struct {
		percent float64
		runs    int
		want    bool
	}{{13, 2000, false}, {10, 2000, true}, {10, 30, false}, {0, 30, true}} {
		if got := all[0].Exceeds(tt.percent, tt.runs); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
