package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"maille/node/admin/admintest"
	adminpb "maille/proto/admin"
)

// The input is complete and its problems are not grouped.
func TestOverviewOfLargeCluster(t *testing.T) {
	s := admintest.Disrupt(admintest.Cluster(100, 8000))
	for i := range 200 {
		s.Problems = append(s.Problems, &adminpb.Problem{Text: fmt.Sprint("problem ", i)})
	}
	s.Rooms[0].Name, s.Rooms[0].Participants = "a\n"+restartSafe, 500
	s.RestartRisk = "lille-1 is missing"
	var out strings.Builder
	if err := printOverview(&out, s); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out.String(), "\n")
	if len(lines) > 70 || strings.Contains(out.String(), restartSafe) {
		t.Fatalf("%d lines, starting with %q", len(lines), lines[:min(70, len(lines))])
	}
	for i, line := range lines {
		if len(line) > 100 {
			t.Errorf("%d columns: %s", len(line), line)
		}
		lines[i] = strings.Join(strings.Fields(line), " ")
	}
	for _, want := range []string{
		"problem 0",
		"and 190 more; to list them: maille status --all",
		"restart: NOT safe now: lille-1 is missing",
		"lille 0/6 ! 0 0 0 -",
		"nice 5/5 1995 3990 4745 93% on nice-1",
		"town-hall 8000 100 nodes in 18 regions 1000",
		"and 7990 more rooms; to list them: maille room list [--find TEXT]",
		"ajaccio-1->brest-1 DOWN - - - -",
		"and 113 more unhealthy links",
	} {
		i := slices.Index(lines, want)
		if i < 0 {
			t.Fatalf("%q is missing or out of order in:\n%s", want, &out)
		}
		lines = lines[i:]
	}
}

// The node returns rooms by size, but a list that is complete stays in name order.
func TestOverviewOfSmallCluster(t *testing.T) {
	var want, got strings.Builder
	s := admintest.Cluster(20, roomListLimit)
	if err := printStatus(&want, s); err != nil {
		t.Fatal(err)
	}
	slices.Reverse(s.Rooms)
	if err := printOverview(&got, s); err != nil || got.String() != want.String() {
		t.Errorf("%v:\n%s", err, &got)
	}
}
