package speechqueue

import (
	"testing"
	"time"
)

func TestSubtitleCandidates(t *testing.T) {
	sent := func(kind Kind, age time.Duration) func(*Ticket) {
		return func(t *Ticket) { t.request, t.ended = &Request{Kind: kind}, epoch.Add(-age) }
	}
	for _, tt := range []struct {
		name           string
		change         func(a1 *Ticket)
		oldest, newest string // the candidates in each order
	}{
		{"waiting", func(*Ticket) {}, "a1+b1", "a1+a2+b1"},
		{"waiting for a retry", func(t *Ticket) { t.retryAt = epoch.Add(time.Second) }, "b1", "a2+b1"},
		{"late", func(t *Ticket) { t.ended = epoch.Add(-lateAge) }, "a2+b1", "a2+b1"},
		{"waiting for its second pass", func(t *Ticket) { t.stage = subtitled }, "a2+b1", "a2+b1"},
		{"in a preview", sent(Preview, 0), "b1", "b1"},
		{"sent in time, and late now", sent(Subtitle, lateAge), "b1", "b1"},
		{"sent in time, and stale now", sent(Subtitle, staleAge), "a2+b1", "a2+b1"},
		{"sent late", sent(Backlog, lateAge), "a2+b1", "a2+b1"},
	} {
		f := newFixture(Server{})
		tt.change(f.add("a1", 0))
		f.add("a2", 0)
		f.add("b1", 0)
		for o, want := range []string{oldestFirst: tt.oldest, newestFirst: tt.newest} {
			if got := f.describe(f.subtitleCandidates(order(o), epoch)...); got != want {
				t.Errorf("a1 is %s, order %d: got %q, want %q", tt.name, o, got, want)
			}
		}
	}
}

func TestPrecedes(t *testing.T) {
	idle, served, busy := &Room{}, &Room{lastSent: epoch}, &Room{requests: 1}
	speech := func(r *Room, age time.Duration) *Ticket {
		return &Ticket{Utterance: Utterance{Room: r}, ended: epoch.Add(-age)}
	}
	noise := &Ticket{Utterance: Utterance{Room: idle, Noisy: true}, ended: epoch}
	for _, tt := range []struct {
		name           string
		later, earlier *Ticket
		order          order
		want           bool
	}{
		{"speech before noise", speech(busy, 0), noise, oldestFirst, true},
		{"noise after speech", noise, speech(busy, 0), newestFirst, false},
		{"the oldest of a room", speech(idle, 0), speech(idle, time.Second), oldestFirst, false},
		{"the newest of a room", speech(idle, 0), speech(idle, time.Second), newestFirst, true},
		{"newest means ended last", speech(idle, time.Second), speech(idle, 0), newestFirst, false},
		{"the room with fewer requests", speech(served, 0), speech(busy, 0), oldestFirst, true},
		{"the room that has waited longer", speech(idle, 0), speech(served, 0), oldestFirst, true},
		{"rooms that are equal", speech(new(Room), 0), speech(idle, 0), newestFirst, false},
	} {
		if got := precedes(tt.later, tt.earlier, tt.order); got != tt.want {
			t.Errorf("%s: got %t", tt.name, got)
		}
	}
}

func TestMergedSubtitles(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(f *fixture, a2 *Ticket)
		want   string
	}{
		{"a slow server", func(*fixture, *Ticket) {}, "a1+a2+a3"},
		{"a fast server", func(f *fixture, _ *Ticket) { f.pace.last = 0 }, "a1"},
		{"a server that cannot merge", func(f *fixture, _ *Ticket) { f.server.Merges = false }, "a3"},
		{"the pace allows two", func(f *fixture, _ *Ticket) { f.pace.extra = 1 }, "a2+a3"},
		{"too much audio with the pauses", func(_ *fixture, t *Ticket) { t.length = 8 * time.Second }, "a2+a3"},
		{"another language", func(_ *fixture, t *Ticket) { t.Language = "de" }, "a3"},
		{"an earlier failure", func(_ *fixture, t *Ticket) { t.retryAt = epoch }, "a3"},
		{"a late utterance", func(_ *fixture, t *Ticket) { t.stage = overtaken }, "a3"},
		{"another track", func(_ *fixture, t *Ticket) { t.Track = "b" }, "a1+a3"},
	} {
		f := newFixture(Server{Concurrency: 1, Merges: true, MergePause: mergePause})
		f.pace = pace{last: slowRequest, extra: maxMerged - 1}
		f.add("a1", 0)
		tt.change(f, f.add("a2", 0))
		f.add("a3", 0)
		if got := f.describe(f.nextSubtitle(epoch)...); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestNextBacklog(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(f *fixture)
		want   string
	}{
		{"nobody speaks", func(*fixture) {}, "a1+a2+a3"},
		{"a subtitle is due", func(f *fixture) { f.add("b1", 0) }, "a1+a2"},
		{"the oldest has failed", func(f *fixture) { f.tickets[0].retryAt = epoch }, "a1"},
		{"half of the window is in use", func(f *fixture) { f.requests = 2 }, ""},
		{"the server takes passages", func(f *fixture) { f.server.MaxPassage = time.Minute }, ""},
	} {
		f := newFixture(Server{Concurrency: 4, Merges: true})
		f.pace = pace{last: slowRequest, extra: 1}
		for _, name := range []string{"a1", "a2", "a3"} {
			f.add(name, lateAge)
		}
		tt.change(f)
		if got := f.describe(f.nextBacklog(epoch)...); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
