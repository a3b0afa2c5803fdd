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
	unlinked := situation{claim: claim{version: 1, node: "a"}, willing: true}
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
			{maxTurns * turnInterval / 2, situation{willing: true, turn: 99}, decision{}},
			{maxTurns * turnInterval, situation{willing: true, turn: 99}, decision{claim: true}},
		},
		"resumes after a restart": {
			{0, held, decision{claim: true}},
			{turnInterval, held, decision{run: true}},
		},
		"waits for its links before it trusts that a new claim's node is down": {
			{0, unlinked, decision{}},
			{relinkTimeout / 2, unlinked, decision{}},
			{relinkTimeout, unlinked, decision{claim: true}},
		},
		"replaces a holder that it has seen alive without that wait": {
			{0, situation{claim: unlinked.claim, holder: "a", willing: true}, decision{}},
			{turnInterval, unlinked, decision{claim: true}},
		},
		"waits for its links after a pause": {
			{0, situation{claim: unlinked.claim, holder: "a", willing: true}, decision{}},
			{time.Minute, unlinked, decision{}},
			{time.Minute + relinkTimeout/2, unlinked, decision{}},
			{time.Minute + relinkTimeout, unlinked, decision{claim: true}},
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

func TestClockAloneDoesNotExpireAClaim(t *testing.T) {
	const life = time.Minute
	e := election{self: "c", takeover: cluster.Takeover{Stagger: time.Second}, renewInterval: life / renewalsPerLife}
	s := situation{claim: claim{node: "a", expired: true}, holder: "a", willing: true}
	for at := time.Duration(0); at <= 3*life; at += time.Second {
		if at <= 2*life && at%e.renewInterval == 0 {
			s.claim.version++
		}
		if got := e.decide(s, time.Unix(1, 0).Add(at)); got.claim != (at == 3*life) {
			t.Fatalf("after %v it decides %+v", at, got)
		}
	}
}
