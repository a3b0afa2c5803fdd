package speechqueue

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	transcribepb "maille/proto/transcribe"
)

const mergePause = 600 * time.Millisecond

var (
	epoch = time.Unix(1e9, 0)

	answered  = Result{Outcome: Answered}
	firstPass = Result{Outcome: FirstPass}
	failed    = Result{Outcome: Failed, Err: errors.New("timeout")}
	rejected  = Result{Outcome: Rejected, Err: errors.New("bad request")}
)

// fixture is a queue whose tickets have names. The first letter of a name is its track.
type fixture struct {
	*Queue
	room  *Room
	names map[*Ticket]string
}

func newFixture(s Server) *fixture { return &fixture{New(s), new(Room), make(map[*Ticket]string)} }

// addTo adds a stored utterance of 1 s that ended age before epoch.
func (f *fixture) addTo(room *Room, name string, age time.Duration) *Ticket {
	t := f.Add(Utterance{Room: room, Track: name[:1], Stored: true, Start: epoch.Add(-age - time.Second)})
	t.End(time.Second, epoch.Add(-age))
	f.names[t] = name
	return t
}

func (f *fixture) add(name string, age time.Duration) *Ticket { return f.addTo(f.room, name, age) }

func (f *fixture) describe(tickets ...*Ticket) string {
	var names []string
	for _, t := range tickets {
		names = append(names, f.names[t])
	}
	return strings.Join(names, "+")
}

// wantSent makes a plan. want separates its requests with spaces, and their tickets with plus signs.
func (f *fixture) wantSent(t *testing.T, at time.Duration, want string) {
	t.Helper()
	var got []string
	for _, r := range f.Plan(epoch.Add(at)).Requests {
		got = append(got, f.describe(r.Tickets...))
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("at %v: sent %q, want %q", at, got, want)
	}
}

func (f *fixture) health(at time.Duration) transcribepb.Health_State {
	state, _ := f.room.Health(epoch.Add(at))
	return state
}

func TestRoomsTakeTurnsAndTracksStayInOrder(t *testing.T) {
	f := newFixture(Server{Concurrency: 3})
	first := f.add("a1", 0)
	for _, name := range []string{"a2", "b1", "c1"} {
		f.add(name, 0)
	}
	f.addTo(new(Room), "z1", 0)
	f.wantSent(t, 0, "a1 z1 b1")
	f.Done(first.request, answered, epoch)
	f.wantSent(t, 0, "a2")
}

func TestBacklogLeavesRoomForSubtitles(t *testing.T) {
	f := newFixture(Server{Concurrency: 4})
	f.add("a1", time.Minute)
	f.add("a2", time.Minute)
	f.add("a3", 0)
	f.wantSent(t, 0, "a3 a1")
}

func TestOnlyStreamingServersGetUnfinishedUtterances(t *testing.T) {
	for streaming, want := range map[bool]string{false: "", true: "a1"} {
		f := newFixture(Server{Concurrency: 1, Streaming: streaming})
		f.add("a1", 0).ended = time.Time{}
		f.wantSent(t, 0, want)
	}
}

func TestOvertakenUtteranceIsSkipped(t *testing.T) {
	f := newFixture(Server{Concurrency: 1})
	f.pace.last = slowRequest
	older, newer := f.add("a1", time.Second), f.add("a2", 0)
	f.wantSent(t, 0, "a2")
	f.Done(newer.request, answered, epoch)
	f.wantSent(t, 0, "a1")
	if older.Awaited(epoch) || !f.room.TakeSkipped() {
		t.Error("want no subtitle after a later one, and a mark instead")
	}
	f.wantSent(t, 0, "")
	if f.room.TakeSkipped() {
		t.Error("the utterance is marked twice")
	}
}

func TestOvertakenUtteranceIsOnlySentForATranscript(t *testing.T) {
	for name, server := range map[string]Server{
		"backlog": {Concurrency: 4},
		"passage": {Concurrency: 4, MaxPassage: maxPassage},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(server)
			f.pace.last = slowRequest
			f.add("a1", time.Second).Stored = false
			f.add("a2", 0).Stored = false
			f.wantSent(t, 0, "a2")
			if f.describe(f.Plan(epoch).Expired...) != "a1" || !f.room.TakeSkipped() {
				t.Error("want the overtaken utterance removed, and marked as skipped")
			}
		})
	}
}

func TestFailuresOnlyPaceTheirOwnRoom(t *testing.T) {
	f := newFixture(Server{Concurrency: 8})
	a, b := f.add("a1", 0), f.add("b1", 0)
	f.wantSent(t, 0, "a1 b1")
	removedA, removedB := f.Done(a.request, failed, epoch), f.Done(b.request, rejected, epoch)
	if removedA || !removedB || f.health(0) != transcribepb.Health_DOWN {
		t.Fatal("want a retry of the first utterance only, and the server down")
	}
	f.add("c1", 0)
	f.addTo(new(Room), "z1", 0)
	f.wantSent(t, 0, "z1")
	f.wantSent(t, minRetryDelay, "a1")
	f.Done(a.request, answered, epoch.Add(minRetryDelay))
	f.wantSent(t, minRetryDelay, "c1")
}

func TestDone(t *testing.T) {
	for _, tt := range []struct {
		name     string
		tickets  int
		result   Result
		removed  bool
		failures int // there was one before
		retryIn  time.Duration
	}{
		{"answered", 2, answered, true, 0, 0},
		{"first pass", 1, firstPass, false, 0, 0},
		{"discarded", 1, Result{Outcome: Discarded}, true, 1, 0},
		{"failed", 2, failed, false, 2, minRetryDelay},
		{"postponed", 1, Result{Outcome: Failed, RetryAfter: time.Minute}, false, 2, time.Minute},
		{"rejected alone", 1, rejected, true, 2, 0},
		{"rejected together", 2, rejected, false, 2, minRetryDelay},
	} {
		f := newFixture(Server{Concurrency: 1})
		f.room.failures = 1
		for range tt.tickets {
			f.add("a", 0)
		}
		r := &Request{Kind: Subtitle, Tickets: slices.Clone(f.tickets)}
		f.start(r, epoch)
		removed := f.Done(r, tt.result, epoch)
		retryIn := max(0, r.Tickets[tt.tickets-1].retryAt.Sub(epoch))
		if removed != tt.removed || f.room.failures != tt.failures || retryIn != tt.retryIn {
			t.Errorf("%s: removed %t, %d failures, retry in %v", tt.name, removed, f.room.failures, retryIn)
		}
	}
}

func TestExpiry(t *testing.T) {
	f := newFixture(Server{Concurrency: 8})
	f.add("hopeless", catchUpAge)
	f.add("backlog", lateAge)
	f.add("late", lateAge).Stored = false
	f.add("slow", SlowAge).Stored = false
	f.addTo(new(Room), "revoked", 0).Room.Revoke()
	f.wantSent(t, 0, "slow backlog")
	if len(f.tickets) != 2 {
		t.Errorf("%s remain", f.describe(f.tickets...))
	}
	if f.health(0) != transcribepb.Health_SLOW || f.health(lateAge) != transcribepb.Health_RUNNING {
		t.Error("want the room slow, for a while")
	}
}

func TestFullQueueEvictsFromLargestRoom(t *testing.T) {
	f := newFixture(Server{})
	f.addTo(new(Room), "quiet", time.Minute)
	f.add("oldest", 0)
	for range maxQueuedAudio/time.Second - 1 {
		f.add("more", 0)
	}
	if got := f.describe(f.evict()...); got != "oldest" {
		t.Errorf("evicted %q, want only the large room's oldest utterance", got)
	}
}

func TestPreviewsOnlyUseSpareCapacity(t *testing.T) {
	f := newFixture(Server{Concurrency: 2, Previews: true})
	earlier, u := f.add("a1", 0), f.add("a2", 0)
	u.ended = time.Time{}
	expect := func(when string, at time.Duration, want bool) {
		t.Helper()
		u.Grow(firstPreview)
		if (f.nextPreview(epoch.Add(at)) == u) != want {
			t.Fatalf("%s: want a preview: %t", when, want)
		}
	}
	expect("behind an earlier utterance", 0, false)
	f.wantSent(t, 0, "a1")
	f.Done(earlier.request, answered, epoch.Add(slowRequest))
	expect("after a slow request", previewBackoff, false)
	expect("later", time.Minute, true)
	f.wantSent(t, time.Minute, "a2")
	f.Done(u.request, rejected, epoch.Add(time.Minute))
	expect("after a failure", time.Minute, false)
	f.add("b1", -time.Hour)
	f.wantSent(t, time.Hour, "b1")
	expect("with half of the requests in use", time.Hour, false)
}
