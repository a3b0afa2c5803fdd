package ledger

import (
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

func rollCall() script.Spec {
	spec := meeting()
	spec.RollCall, spec.FirstTurn, spec.Turn, spec.Chat = true, ramp, time.Second, 0
	for i := range spec.Members {
		m := &spec.Members[i]
		m.Camera, m.Microphone = script.None, []script.Device{script.Late, script.Muted}[i%2]
	}
	return spec
}

func TestLateMicrophonesAreCalledFirst(t *testing.T) {
	s := script.New(rollCall())
	starts := s.TurnStarts(0, ramp+5*time.Second, muteRace)
	for i, start := range starts {
		late := s.Members[start.Speaker].Microphone == script.Late
		if late != (i < 3) || start.At() != ramp+time.Duration(i)*time.Second+3*step {
			t.Errorf("turn %d is %+v", i, start)
		}
	}
	if len(starts) != 6 {
		t.Errorf("%d turns, want 6", len(starts))
	}
}

func TestTurnStartsAreJudged(t *testing.T) {
	const words = int64(length/time.Second) * 5 // each has five listeners
	clipped := func(by time.Duration) server {
		return server{audio: func(_, _ int, at time.Duration) bool { return at%time.Second >= 3*step+by }}
	}
	goals, err := result.ParseSLO("first_word.subscriber>=95%, turn_start>=80%, turn_latency.max<1s, audio>=0%," +
		"timely_audio>=0%")
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		server
		start, firstWord string
		latency          time.Duration
		missed, named    string
	}{
		"healthy":        {start: "100%", firstWord: "100%"},
		"80 ms clipped":  {server: clipped(80 * time.Millisecond), start: "80.00%", firstWord: "100%"},
		"100 ms clipped": {clipped(step), "75.00%", "0.00%", 0, "first_word turn_start", "Clipped turns: 60.0 of 80.0"},
		"3 s late":       {server{audioDelay: 30 * step}, "100%", "100%", 30 * step, "turn_latency", ""},
		"5.1 s late": {
			server{audioDelay: 51 * step}, "0.00%", "0.00%", 0, "first_word turn_start turn_latency", "0 of 200 were",
		},
		"a listener that is never subscribed": {
			server{audio: func(_, to int, _ time.Duration) bool { return to != 2 }},
			"83.50%", "83.50%", 0, "first_word", "Worst subscribers: paris-2 (0.00%).",
		},
		"a microphone that is never published": {
			server{audio: func(from, _ int, _ time.Duration) bool { return from != 4 }},
			"82.50%", "82.50%", 0, "first_word", "Worst publishers: lyon-1 (0.00%).",
		},
	} {
		r := tc.run(rollCall())
		total, latency, v := r.Delivery.Total(), r.Times()["turn_latency"], r.Verdict(goals)
		if total.FirstWord.Expected != words || total.TurnStart.Expected != words*400 ||
			total.TurnStart.Percent() != tc.start || total.FirstWord.Percent() != tc.firstWord ||
			latency.Max().Round(step) != tc.latency {
			t.Errorf("%s: %+v and %+v, up to %v late", name, total.TurnStart, total.FirstWord, latency.Max())
		}
		if live := r.Lines.Turns(); live.Start != total.TurnStart || live.FirstWord != total.FirstWord {
			t.Errorf("%s: the live figures are %+v", name, live)
		}
		findings := strings.Join(v.Findings, "\n")
		if missedKinds(v) != tc.missed || !strings.Contains(findings, tc.named) {
			t.Errorf("%s: missed %q, want %q and %q in:\n%s", name, missedKinds(v), tc.missed, tc.named, findings)
		}
	}
}

// The slot in a stamp wraps around after 22 minutes.
func TestRepeatedPacketsDoNotMakeAWord(t *testing.T) {
	spec := rollCall()
	spec.FirstTurn = 1<<16*script.SlotLength - 5*step
	s, now := script.New(spec), spec.FirstTurn
	word := s.TurnStarts(0, now, 0)[0]
	l, listener := New(s, Options{Layout: "audio"}), (word.Speaker+1)%len(spec.Members)
	account := l.Add(listener, receiver{server{}, s, listener, &now}, new(result.Line), func() {})
	l.Measure(now, now+time.Second)
	l.Audit(now)
	for i := range 2 * script.WordSlots {
		l.HearSlot(account, word.Speaker, uint16(word.Slot)+uint16(i%15), now+time.Second)
	}
	l.Audit(word.At() + TurnStartDeadline)
	total := l.Delivery("room", regions).Total()
	if total.TurnStart != (result.Amount{Expected: 400, Received: 300}) || total.FirstWord.Received != 0 {
		t.Errorf("%+v and %+v, want 300 ms and no word", total.TurnStart, total.FirstWord)
	}
}
