package store

import (
	"testing"
	"time"

	"maille/node/cluster"
)

func TestElection(t *testing.T) {
	const turnInterval, electionInterval, renewInterval, maxTurns = time.Second, time.Second / 2, time.Minute, 8
	type step struct {
		at time.Duration
		situation
		want decision
	}
	vacant, held, taken := situation{willing: true, turn: 2}, situation{holder: "c", willing: true}, situation{holder: "a", willing: true}
	for name, steps := range map[string][]step{
		"waits for its turn, claims, runs and renews": {
			{0, vacant, decision{}},
			{2 * turnInterval, vacant, decision{claim: true}},
			{2*turnInterval + electionInterval, held, decision{}},
			{3 * turnInterval, held, decision{run: true}},
			{2*turnInterval + renewInterval, held, decision{run: true, claim: true}},
			{3*turnInterval + renewInterval, held, decision{run: true}},
		},
		"loses to a concurrent claim, and waits anew for the next vacancy": {
			{0, vacant, decision{}},
			{2 * turnInterval, vacant, decision{claim: true}},
			{3 * turnInterval, taken, decision{}},
			{time.Hour, vacant, decision{}},
		},
		"waits for a limited time in a large cluster": {
			{0, situation{willing: true, turn: 99}, decision{}},
			{maxTurns * turnInterval, situation{willing: true, turn: 99}, decision{claim: true}},
		},
		"resumes after a restart": {
			{0, held, decision{claim: true}},
			{turnInterval, held, decision{run: true}},
		},
		"releases only its own claim": {
			{0, situation{holder: "c"}, decision{release: true}},
			{0, situation{holder: "a"}, decision{}},
			{time.Hour, situation{}, decision{}},
		},
	} {
		takeover := cluster.Takeover{Stagger: turnInterval, MaxTurn: maxTurns}
		e := election{self: "c", takeover: takeover, renewInterval: renewInterval}
		for i, s := range steps {
			if got := e.decide(s.situation, time.Unix(1, 0).Add(s.at)); got != s.want {
				t.Errorf("%s: step %d decides %+v, want %+v", name, i, got, s.want)
			}
		}
	}
}
