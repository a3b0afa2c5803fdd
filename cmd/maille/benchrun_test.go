package main

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"maille/bench/load/loadtest"
	"maille/bench/load/result"
)

func TestTaintedRunPrintsResults(t *testing.T) {
	r := &result.Result{Tainted: []string{"the machine was full"}}
	r.People.Planned, r.People.Joined = 3, 2
	r.Join.Add(80 * time.Millisecond)
	var out strings.Builder
	cmd := new(cobra.Command)
	cmd.SetOut(&out)
	if err := reportResult(cmd, new(loadtest.Scenario), r, ""); !errors.Is(err, exitTainted) {
		t.Errorf("exit code %v, want %d", err, exitTainted)
	}
	for _, want := range []string{`join +80 ms`, `joined +2 of 3`, `TAINTED +the machine was full`, `outcome +goals met, tainted\n$`} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no %q in:\n%s", want, out.String())
		}
	}
}

func TestCommandLineHidesSecrets(t *testing.T) {
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"--api-secret", "hunter2", "--fit"}, "--api-secret ... --fit"},
		{[]string{"--api-secret", "hunter 2@;"}, "--api-secret ..."},
		{[]string{"--api-secret=hunter&2"}, "--api-secret=..."},
		{[]string{"--target", "ws://key:hunter;2@example.org"}, "--target ws://key:...@example.org"},
		{[]string{"--target=ws://a:hunter@2@one,ws://two:7880,ws://b:hunter2@three"}, "--target=ws://a:...@one,ws://two:7880,ws://b:...@three"},
		{[]string{"--target", "ws://key:hunter2@example.org?a&b"}, "--target 'ws://key:...@example.org?a&b'"},
		{[]string{"--slo", "gap.p95<3s", "--room", "ann's@home"}, `--slo 'gap.p95<3s' --room 'ann'\''s@home'`},
	} {
		if got := commandLine(tt.args); got != "maille "+tt.want {
			t.Errorf("%q is recorded as %q, want %q", tt.args, got, tt.want)
		}
	}
}
