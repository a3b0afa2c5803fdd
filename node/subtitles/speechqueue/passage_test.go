package speechqueue

import (
	"testing"
	"time"

	transcribepb "maille/proto/transcribe"
)

const maxPassage = 20 * time.Second

func TestSecondPassDoesNotDelaySubtitles(t *testing.T) {
	f := newFixture(Server{Concurrency: 2, MaxPassage: maxPassage, Previews: true})
	first, second := f.add("a1", 0), f.add("a2", 0)
	first.length, second.length = 15*time.Second, 15*time.Second
	f.wantSent(t, 0, "a1")
	f.Done(first.request, firstPass, epoch)
	f.wantSent(t, 0, "a2 a1")
	f.Done(second.request, firstPass, epoch)
	f.wantSent(t, passagePause, "") // one passage at a time

	speaking := f.add("a3", 0)
	speaking.ended = time.Time{}
	speaking.Grow(6 * time.Second)
	f.wantSent(t, passagePause, "a3")
	f.Done(speaking.request, answered, epoch.Add(passagePause))

	f.wantSent(t, time.Minute, "")
	f.Done(first.request, answered, epoch.Add(time.Minute))
	if f.room.skipped || f.health(time.Minute) != transcribepb.Health_RUNNING || f.pace.slow() || f.requests != 0 {
		t.Errorf("a slow second pass counts against the subtitles: %+v, %+v", f.room, f.Queue)
	}
	f.wantSent(t, time.Minute, "a2")
}

func TestSecondPassTakesAPassage(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(last *Ticket)
		want   string
	}{
		{"the speaker has finished", func(*Ticket) {}, "a1+a2+a3"},
		{"the speaker may continue", func(t *Ticket) { t.ended = epoch }, "b1"},
		{"the speaker continues", func(t *Ticket) { t.ended, t.stage = time.Time{}, pending }, "b1"},
		{"the passage is full", func(t *Ticket) { t.length = 19 * time.Second }, "a1+a2"},
		{"a long pause", func(t *Ticket) { t.Start = t.Start.Add(passagePause) }, "a1+a2"},
		{"another language", func(t *Ticket) { t.subtitleLanguage = "de" }, "a1+a2"},
		{"an unknown language", func(t *Ticket) { t.stage = overtaken }, "a1+a2"},
		{"the transcript has ended", func(t *Ticket) { t.stage, t.Stored = pending, false }, "a1+a2"},
		{"an earlier failure", func(t *Ticket) { t.retryAt = epoch }, "a1+a2"},
	} {
		f := newFixture(Server{MaxPassage: maxPassage})
		for i, name := range []string{"a1", "b1", "a2", "a3"} {
			f.add(name, time.Duration(10-i)*time.Second).stage = subtitled
		}
		tt.change(f.tickets[3])
		if got := f.describe(f.nextPassage(epoch)...); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
