package speechqueue

import (
	"slices"
	"testing"
	"time"

	"maille/bench/fasttest"
)

// meetingHour is what one room got from a slow server.
type meetingHour struct {
	room             Room
	shown, stored    int
	lastShown        time.Time
	longestWait      time.Duration // between two subtitles
	latencies        []time.Duration
	spoken, expired  int
	sentenceInterval time.Duration
}

// playHour has three participants of each room take turns, with sentences of 2.5 s. It returns when the queue is empty.
func playHour(serial bool, cost func(audio time.Duration) time.Duration, rooms ...*meetingHour) {
	const step, sentence = 250 * time.Millisecond, 2500 * time.Millisecond
	type request struct {
		*Request
		done time.Time
	}
	q := New(Server{Concurrency: 16, Merges: true, MergePause: mergePause})
	byRoom := make(map[*Room]*meetingHour)
	var requests []request
	var free time.Time
	for at := time.Duration(0); at < time.Hour || len(q.tickets) > 0; at += step {
		now := epoch.Add(at)
		for i, r := range rooms {
			byRoom[&r.room] = r
			if at < time.Hour && at%r.sentenceInterval == 0 {
				track := string(rune('a' + 3*i + r.spoken%3))
				q.Add(Utterance{Room: &r.room, Track: track, Stored: true}).End(sentence, now)
				r.spoken++
			}
		}
		requests = slices.DeleteFunc(requests, func(done request) bool {
			if done.done.After(now) {
				return false
			}
			for _, u := range done.Tickets {
				r := byRoom[u.Room]
				r.stored++
				if u.Awaited(now) {
					if r.shown > 0 {
						r.longestWait = max(r.longestWait, now.Sub(r.lastShown))
					}
					r.shown, r.lastShown, r.latencies = r.shown+1, now, append(r.latencies, u.Age(now))
				}
			}
			return q.Done(done.Request, answered, now)
		})
		plan := q.Plan(now)
		for _, u := range slices.Concat(plan.Expired, plan.Evicted) {
			byRoom[u.Room].expired++
		}
		for _, r := range plan.Requests {
			if !serial || free.Before(now) {
				free = now
			}
			free = free.Add(cost(time.Duration(len(r.Tickets)) * sentence))
			requests = append(requests, request{r, free})
		}
	}
}

func flat(d time.Duration) func(time.Duration) time.Duration {
	return func(time.Duration) time.Duration { return d }
}

func TestSlowServerMakesSubtitlesLater(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for name, c := range map[string]struct {
		serial       bool
		cost         func(time.Duration) time.Duration
		shownPercent int
		median       time.Duration
	}{
		"keeps up":             {true, flat(2500 * time.Millisecond), 100, 3 * time.Second},
		"4 s for any request":  {true, flat(4 * time.Second), 90, 12 * time.Second},
		"6 s for any request":  {true, flat(6 * time.Second), 80, 15 * time.Second},
		"12 s for any request": {true, flat(12 * time.Second), 20, 15 * time.Second},
		"half the needed speed": {
			true, func(audio time.Duration) time.Duration { return audio * 12 / 5 }, 45,
			10 * time.Second,
		},
		"distant but parallel": {false, flat(7 * time.Second), 100, 8 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			r := &meetingHour{sentenceInterval: 3 * time.Second}
			playHour(c.serial, c.cost, r)
			slices.Sort(r.latencies)
			median := r.latencies[len(r.latencies)/2]
			t.Logf("%d of %d shown, median %v, longest wait %v", r.shown, r.spoken, median, r.longestWait)
			if r.stored != r.spoken || r.expired > 0 {
				t.Errorf("the transcript has %d of %d sentences", r.stored, r.spoken)
			}
			if 100*r.shown < c.shownPercent*r.spoken || median > c.median || r.longestWait > 30*time.Second ||
				r.lastShown.Before(epoch.Add(time.Hour-r.sentenceInterval)) {
				t.Error("too few subtitles, or too late")
			}
			if r.room.skipped != (r.shown < r.spoken) {
				t.Errorf("skipped speech is marked: %t", r.room.skipped)
			}
		})
	}
}

func TestBusyRoomLeavesOthersTheirShare(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	busy, quiet := &meetingHour{sentenceInterval: 2 * time.Second}, &meetingHour{sentenceInterval: 15 * time.Second}
	playHour(true, flat(5*time.Second), busy, quiet)
	if 100*quiet.shown < 95*quiet.spoken || busy.longestWait > 30*time.Second {
		t.Errorf("the quiet room got %d of %d subtitles, and the other waited %v", quiet.shown, quiet.spoken,
			busy.longestWait)
	}
}
