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
