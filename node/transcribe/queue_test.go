package transcribe

import (
	"errors"
	"strings"
	"testing"
	"time"

	"maille/node/transcribe/asr"
	transcribepb "maille/proto/transcribe"
)

var epoch = time.Unix(1e9, 0)

// enqueue adds an utterance that ended age before epoch. The first letter of its ID is its track.
func enqueue(q *queue, l *lane, id string, age time.Duration) *utterance {
	u := &utterance{id: id, ticket: ticket{lane: l, track: id[:1], stored: true, ended: epoch.Add(-age), length: time.Second}}
	q.utterances = append(q.utterances, u)
	return u
}

func wantSent(t *testing.T, q *queue, at time.Duration, want string) {
	t.Helper()
	var got []string
	for b := q.next(epoch.Add(at)); b != nil; b = q.next(epoch.Add(at)) {
		got = append(got, b[0].id)
	}
	if strings.Join(got, " ") != want {
		t.Errorf("at %v: sent %q, want %q", at, got, want)
	}
}

func TestRoomsTakeTurnsAndTracksStayInOrder(t *testing.T) {
	q, noisy := &queue{concurrency: 3}, new(lane)
	first := enqueue(q, noisy, "a1", 0)
	for _, id := range []string{"a2", "b1", "c1"} {
		enqueue(q, noisy, id, 0)
	}
	enqueue(q, new(lane), "z1", 0)
	wantSent(t, q, 0, "a1 z1 b1")
	q.done(batch{first}, nil, epoch)
	wantSent(t, q, 0, "a2")
}

func TestBacklogLeavesRoomForSubtitles(t *testing.T) {
	q, l := &queue{concurrency: 4}, new(lane)
	enqueue(q, l, "a1", time.Minute)
	enqueue(q, l, "a2", time.Minute)
	enqueue(q, l, "a3", 0)
	wantSent(t, q, 0, "a3 a1")
}

func TestOnlyStreamingServersGetUnfinishedUtterances(t *testing.T) {
	q := &queue{concurrency: 1}
	enqueue(q, new(lane), "a1", 0).ended = time.Time{}
	wantSent(t, q, 0, "")
	q.streaming = true
	wantSent(t, q, 0, "a1")
}

func TestFailuresOnlyPaceTheirOwnRoom(t *testing.T) {
	q, failing := &queue{concurrency: 8}, new(lane)
	a, b := enqueue(q, failing, "a1", 0), enqueue(q, failing, "b1", 0)
	wantSent(t, q, 0, "a1 b1")
	if !q.done(batch{a}, errors.New("timeout"), epoch) || q.done(batch{b}, asr.ErrRejected, epoch) ||
		failing.state(epoch) != transcribepb.Health_DOWN {
		t.Fatal("want a retry of the first utterance only, and the server down")
	}
	enqueue(q, failing, "c1", 0)
	enqueue(q, new(lane), "z1", 0)
	wantSent(t, q, 0, "z1")
	wantSent(t, q, minRetryDelay, "a1")
	q.done(batch{a}, nil, epoch)
	wantSent(t, q, minRetryDelay, "c1")
}

func TestExpiry(t *testing.T) {
	q, l := &queue{concurrency: 8}, new(lane)
	enqueue(q, l, "hopeless", catchUpAge)
	enqueue(q, l, "backlog", lateAge)
	enqueue(q, l, "late", lateAge).stored = false
	enqueue(q, l, "slow", slowAge).stored = false
	enqueue(q, &lane{revoked: true}, "revoked", 0)
	q.expire(epoch)
	wantSent(t, q, 0, "slow backlog")
	if l.state(epoch) != transcribepb.Health_SLOW || l.state(epoch.Add(lateAge)) != transcribepb.Health_RUNNING {
		t.Error("want the room slow, for a while")
	}
}

func TestFullQueueEvictsFromLargestRoom(t *testing.T) {
	q, noisy := new(queue), new(lane)
	enqueue(q, new(lane), "quiet", time.Minute)
	oldest := enqueue(q, noisy, "oldest", 0)
	for range maxQueuedAudio/time.Second - 1 {
		enqueue(q, noisy, "more", 0)
	}
	if q.evict() != oldest || q.evict() != nil {
		t.Error("want only the noisy room's oldest utterance evicted")
	}
}

func TestNoisyMicrophonesGiveWay(t *testing.T) {
	q, l := &queue{concurrency: 2}, new(lane)
	enqueue(q, l, "a1", 0).noisy = true
	enqueue(q, l, "b1", 0)
	wantSent(t, q, 0, "b1 a1")
}

func TestPreviewsOnlyUseSpareCapacity(t *testing.T) {
	q, l := &queue{concurrency: 2, previews: true}, new(lane)
	earlier, u := enqueue(q, l, "a1", 0), enqueue(q, l, "a2", 0)
	u.ended = time.Time{}
	expect := func(when string, at time.Duration, want bool) {
		t.Helper()
		if u.previewDue = true; (q.nextPreview(epoch.Add(at)) == u) != want {
			t.Fatalf("%s: want a preview: %t", when, want)
		}
	}
	expect("behind an earlier utterance", 0, false)
	wantSent(t, q, 0, "a1")
	q.done(batch{earlier}, nil, epoch.Add(slowRequest))
	expect("after a slow request", previewBackoff, false)
	expect("later", time.Minute, true)
	q.previewDone(u, asr.ErrRejected, epoch.Add(time.Minute))
	expect("after a failure", time.Minute, false)
	enqueue(q, l, "b1", -time.Hour)
	wantSent(t, q, time.Hour, "b1")
	expect("with half of the requests in use", time.Hour, false)
}
