package main

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"maille/bench/load/plan"
	"maille/bench/load/result"
)

func TestTaintedRunPrintsResults(t *testing.T) {
	r := &result.Result{Tainted: []string{"the machine was full"}}
	r.People.Planned, r.People.Joined = 3, 2
	r.Join.Add(80 * time.Millisecond)
	var out strings.Builder
	cmd := new(cobra.Command)
	cmd.SetOut(&out)
	if err := reportResult(cmd, new(plan.Scenario), r, ""); !errors.Is(err, exitTainted) {
		t.Errorf("exit code %v, want %d", err, exitTainted)
	}
	for _, want := range []string{`join +80 ms`, `joined +2 of 3`, `TAINTED +the machine was full`} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no %q in:\n%s", want, out.String())
		}
	}
}
