package transcribe

import (
	"slices"
	"strings"
	"testing"
	"time"

	transcribepb "maille/proto/transcribe"
)

func TestSecondPassDoesNotDelaySubtitles(t *testing.T) {
	q, l := &queue{concurrency: engineConcurrency, hasBackground: true, previews: true}, new(lane)
	for _, id := range []string{"a1", "a2"} {
		u := enqueue(q, l, id, 0)
		u.sound, u.length = &sound{start: epoch}, 15*time.Second
		wantSent(t, q, 0, id)
		if !q.done(batch{u}, errSecondPass, epoch) {
			t.Fatalf("%s has left the queue", id)
		}
	}
	wantSent(t, q, 0, "")
	first, second := q.utterances[0], q.utterances[1]
	if !slices.Equal(q.nextBackground(epoch), batch{first}) || q.nextBackground(epoch) != nil {
		t.Fatal("want one second pass at a time, oldest first")
	}

	speaking := enqueue(q, l, "a3", 0)
	speaking.ended, speaking.previewDue, speaking.length = time.Time{}, true, 6*time.Second
	if q.nextPreview(epoch) != speaking {
		t.Error("the second pass holds up a preview")
	}
	q.previewDone(speaking, nil, epoch)

	later := epoch.Add(time.Minute)
	q.expire(later)
	q.done(batch{first}, nil, later)
	if l.skipped || l.state(later) != transcribepb.Health_RUNNING || q.pace.slow() || q.requests != 0 {
		t.Errorf("a slow second pass counts against the subtitles: %+v, %+v", l, q)
	}
	if !slices.Equal(q.nextBackground(later), batch{second}) {
		t.Error("the next second pass does not start")
	}
}

func TestSecondPassTakesAPassage(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(last *utterance)
		want   string
	}{
		{"the speaker has finished", func(*utterance) {}, "a1 a2 a3"},
		{"the speaker may continue", func(u *utterance) { u.ended = epoch }, "b1"},
		{"the speaker continues", func(u *utterance) { u.ended, u.subtitled = time.Time{}, false }, "b1"},
		{"the passage is full", func(u *utterance) { u.length = 19 * time.Second }, "a1 a2"},
		{"a long pause", func(u *utterance) { u.start = u.start.Add(passagePause) }, "a1 a2"},
		{"another language", func(u *utterance) { u.subtitles.Language = "de" }, "a1 a2"},
		{"an unknown language", func(u *utterance) { u.subtitled, u.overtaken = false, true }, "a1 a2"},
		{"the transcript has ended", func(u *utterance) { u.subtitled, u.stored = false, false }, "a1 a2"},
		{"an earlier failure", func(u *utterance) { u.separate = true }, "a1 a2"},
	} {
		q, l := &queue{hasBackground: true}, new(lane)
		for i, id := range []string{"a1", "b1", "a2", "a3"} {
			u := enqueue(q, l, id, time.Duration(10-i)*time.Second)
			u.sound, u.subtitled = &sound{start: u.ended.Add(-u.length)}, true
		}
		tt.change(q.utterances[3])
		var got []string
		for _, u := range q.nextBackground(epoch) {
			got = append(got, u.id)
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
