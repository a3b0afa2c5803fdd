package ledger

import (
	"math"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

func TestVeryLateAudioIsNotCalledMissing(t *testing.T) {
	v := server{audioDelay: 3 * time.Second}.run(meeting()).Verdict(nil)
	text := strings.Join(append(v.Findings, v.Symptoms...), "\n")
	if !strings.Contains(text, "Late audio") || strings.Contains(text, "Missing") || strings.Contains(text, "heard") {
		t.Error(text)
	}
}

func TestOvertakenChatFails(t *testing.T) {
	spec := meeting()
	spec.Chat = time.Second
	swapped := server{chatOrder: func(id int) []int { return []int{id ^ 1} }}
	if got := missedKinds(swapped.run(spec).Verdict(nil)); got != "ordered_chat" {
		t.Errorf("missed %q", got)
	}
}

func TestTheEmulatedWANExcusesOnlyItsOwnRoutes(t *testing.T) {
	r := server{audioDelay: 5 * step, options: Options{WANDelay: step}}.run(meeting())
	for _, route := range r.Delivery.Routes {
		if got := route.TimelyAudio.Share(); (got == 1) == (route.From == route.To) {
			t.Errorf("%s to %s: %v was on time", route.From, route.To, got)
		}
	}
}

func TestThePageMayHalveOnlyTheFramesOfListeners(t *testing.T) {
	spec := meeting()
	spec.Members[1].Microphone = script.None
	r := server{skippedFrames: 1, options: Options{BuiltInPage: true, Strangers: true}}.run(spec)
	for member, want := range []float64{.5, 1} {
		if got := r.Delivery.Publishers[member].FrameRate.Share(); math.Abs(got-want) > .01 {
			t.Errorf("member %d has %.2f of its frame rate, want %v", member, got, want)
		}
	}
	if got := r.Lines.Total().Format(); got != "360p, 15.0 fps" {
		t.Error(got)
	}
}

func TestAGoalCanSelectALine(t *testing.T) {
	goals, err := result.ParseSLO("video@paris>=99%, video@lyon>=99%, video@moon>=0%")
	if err != nil {
		t.Fatal(err)
	}
	v := server{video: func(_, to int, _ time.Duration) bool { return to < 3 }}.run(meeting()).Verdict(goals)
	if got := missedKinds(v); got != "video@lyon video@moon video" || !strings.HasSuffix(v.Symptoms[0], "line lyon.") {
		t.Errorf("missed %q: %v", got, v.Symptoms)
	}
}
