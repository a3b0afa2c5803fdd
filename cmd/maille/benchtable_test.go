package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
)

func TestTablesShowFrozenVideo(t *testing.T) {
	r := &result.Result{Name: "drain"}
	r.Events.Frozen, r.Events.Watched = 3*time.Second, 200*time.Second
	for _, printTable := range []func(io.Writer, []*result.Result){printMarkdown, printFaults} {
		var b strings.Builder
		printTable(&b, []*result.Result{r})
		lines := strings.Split(strings.TrimSpace(b.String()), "\n")
		for i, last := range []string{"| video frozen |", "|---|", "| 1.50 % |"} {
			if !strings.HasSuffix(lines[i], last) || strings.Count(lines[i], "|") != strings.Count(lines[0], "|") {
				t.Errorf("line %d of\n%s", i+1, &b)
			}
		}
	}
}

// A server on another machine takes no CPU time from the load generator's.
func TestRemoteServerCores(t *testing.T) {
	r := &result.Result{
		People:   result.People{Planned: 100, Joined: 100},
		Machines: []result.Machine{{Cores: 2, All: 20 * time.Second, Idle: time.Second, Generator: 9 * time.Second}},
		Servers:  []result.Server{{CPU: 60 * time.Second, Remote: true}},
	}
	if got, want := coresLine(r), "servers 6.00, participants 0.90, other processes 1.00; the load generator has 2"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	got := strings.Join(r.Verdict(nil).Findings, " ")
	if want := "The simulated participants used 45% of the CPU, and other processes 50%."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
