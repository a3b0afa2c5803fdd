package loadtest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load"
)

func parseWith(fields string) (*Scenario, error) {
	return Parse("s.yaml", []byte("{ramp: 5s, regions: [{name: paris, people: 2}], "+fields+"}"))
}

func TestStagesStartAndEndMeetings(t *testing.T) {
	s, err := parseWith("stages: [{duration: 10s, rooms: 3}, {duration: 0s, rooms: 4}, {duration: 20s, rooms: 2}]")
	if err != nil {
		t.Fatal(err)
	}
	const second = time.Second
	want := []load.Meeting{
		{}, {Start: 5 * second, End: 15 * second}, {Start: 10 * second, End: 25 * second}, {Start: 15 * second},
	}
	if got := s.meetings(); !slices.Equal(got, want) || s.Duration != 30*second || s.People() != 8 {
		t.Errorf("%d participants for %v in %v", s.People(), s.Duration, got)
	}
}

func TestInvalidStagesAndClients(t *testing.T) {
	for fields, want := range map[string]string{
		"stages: [{duration: 10s}]":              "stage 1 needs",
		"stages: [{duration: 1s, rooms: 5}]":     "add a stage that holds",
		"probes: [{region: lyon}]":               "not a region with participants",
		"probes: [{region: paris, line: train}]": "not among the scenario's lines",
		"goals: [video@train>80%]":               "not among the scenario's lines",
		"turn: 1ms":                              "turn:",
		"faults: [{at: 1s, do: pause disk}]":     "invalid action",
	} {
		if _, err := parseWith(fields); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", fields, err, want)
		}
	}
}
