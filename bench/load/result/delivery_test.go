package result

import (
	"fmt"
	"strings"
	"testing"
)

func verdict(t *testing.T, r *Result, slo string) Verdict {
	t.Helper()
	goals, err := ParseSLO(slo)
	if err != nil {
		t.Fatal(err)
	}
	return r.Verdict(goals)
}

func TestGoalsWithNothingToMeasureAreMissed(t *testing.T) {
	const slo = "loss<1%, sound_loss<1%, video_loss<1%, frozen<1%, freezes<1, corrupted<1, repeated<1, dropped<1," +
		"gap.p95<1s, rooms_lost<1, audio>=0%, chat.publisher>=0%"
	for _, c := range verdict(t, &Result{People: People{Planned: 4}, Delivery: new(Delivery)}, slo).Checks {
		if c.Met || c.Measured != "not measured" {
			t.Errorf("%+v", c)
		}
	}
}

// audience returns a run in which one of 1,000 subscribers receives the given part of 20 s of speech.
func audience(receivedMS int64) *Result {
	d := &Delivery{Routes: []Route{{From: "paris", To: "lyon"}}, Publishers: []Account{{Identity: "paris-0"}}}
	for i := range 1000 {
		a := Amount{Expected: 20_000, Received: 20_000}
		if i == 7 {
			a.Received = receivedMS
		}
		d.Subscribers = append(d.Subscribers, Account{fmt.Sprint("lyon-", i), Tally{Audio: a}})
		d.Routes[0].Add(Audio, a)
		d.Publishers[0].Add(Audio, a)
	}
	return &Result{Delivery: d}
}

func TestDefaultGoals(t *testing.T) {
	for _, tc := range []struct {
		receivedMS int64
		faults     int
		slo        string
		passed     bool
	}{
		{19_000, 0, "", true},
		{18_000, 0, "", false},
		{18_000, 0, "audio>=99.9%", true},
		{18_000, 0, "audio.subscriber>=91%", false},
		{16_000, 1, "", true},
		{10_000, 1, "", false},
	} {
		r := audience(tc.receivedMS)
		r.Faults = tc.faults
		v := verdict(t, r, tc.slo)
		named := strings.Contains(strings.Join(v.Findings, ""), "Worst subscribers: lyon-7 (")
		if v.Passed != tc.passed || named == tc.passed {
			t.Errorf("%+v: %+v", tc, v)
		}
	}
}

func TestPercentDoesNotRoundUpTo100(t *testing.T) {
	if got := (Amount{Expected: 1_000_000, Received: 999_999}).Percent(); got != "99.99%" {
		t.Error(got)
	}
}
