package transcribe

import (
	"slices"
	"testing"
	"time"

	transcribepb "maille/proto/transcribe"
)

func TestSecondPassDoesNotDelaySubtitles(t *testing.T) {
	q, l := &queue{concurrency: engineConcurrency, hasBackground: true, previews: true}, new(lane)
	for _, id := range []string{"a1", "a2"} {
		u := enqueue(q, l, id, 0)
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
	speaking.ended, speaking.previewDue = time.Time{}, true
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
