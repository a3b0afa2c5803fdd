package speechqueue

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// simulation plays the caller of a queue, with random speech and a random server.
type simulation struct {
	*testing.T
	*Queue
	random *rand.Rand
	now    time.Time
	rooms  [2]Room

	speaking   [4]*Ticket // by track
	inProgress []*Request
	queued     map[*Ticket]stage // added and not yet removed, with the stage at the last check
	lastShown  map[string]time.Time
}

func pick[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

// speak starts, grows or ends the utterance of a track.
func (s *simulation) speak(track int) {
	switch t := s.speaking[track]; {
	case t == nil:
		t = s.Add(Utterance{
			Room: &s.rooms[track%len(s.rooms)], Track: fmt.Sprint(track), Language: pick(s.random, "", "fr", "fr"),
			Start: s.now, Stored: s.random.IntN(4) > 0, Noisy: s.random.IntN(8) == 0,
		})
		s.speaking[track], s.queued[t] = t, pending
	case s.random.IntN(3) == 0:
		t.Grow(firstPreview)
	default:
		t.End(pick(s.random, time.Second, 3*time.Second), s.now)
		s.speaking[track] = nil
	}
}

// answer ends a request. A track's subtitles must appear in the order of its speech.
func (s *simulation) answer(i int, result Result) {
	r := s.inProgress[i]
	first := r.Tickets[0]
	if r.Kind != Preview && first.speaking() {
		return // a stream lasts as long as its utterance
	}
	if result.Outcome == Answered && r.Kind == Subtitle && s.server.MaxPassage > 0 && first.Stored {
		result = firstPass
	}
	for _, t := range r.Tickets {
		if result.failed() || !t.Awaited(s.now) {
			continue
		}
		if t.Start.Before(s.lastShown[t.Track]) {
			s.Errorf("track %s shows a subtitle after a later one", t.Track)
		}
		s.lastShown[t.Track] = t.Start
	}
	s.inProgress = slices.Delete(s.inProgress, i, i+1)
	removed := s.Done(r, result, s.now)
	if removed {
		s.forget(r.Tickets)
	}
}

func (s *simulation) forget(tickets []*Ticket) {
	for _, t := range tickets {
		if _, ok := s.queued[t]; !ok || !t.waiting() {
			s.Errorf("a ticket was removed twice, or during its request: %+v", t)
		}
		delete(s.queued, t)
	}
}

func (s *simulation) plan() {
	p := s.Plan(s.now)
	s.forget(slices.Concat(p.Expired, p.Evicted))
	for _, r := range p.Requests {
		s.checkRequest(r)
	}
	s.inProgress = append(s.inProgress, p.Requests...)
	s.checkCounters()
	for _, t := range s.tickets {
		before, ok := s.queued[t]
		if !ok || t.stage < before || t.stage == subtitled && !t.Stored {
			s.Errorf("a ticket had the stage %d, and is now %+v", before, t)
		}
		if !t.waiting() && !slices.Contains(s.inProgress, t.request) {
			s.Errorf("a ticket is in a request that has ended: %+v", t)
		}
		s.queued[t] = t.stage
	}
	if len(s.tickets) != len(s.queued) {
		s.Errorf("the queue has %d of %d tickets", len(s.tickets), len(s.queued))
	}
}

func (s *simulation) checkRequest(r *Request) {
	for i, t := range r.Tickets {
		for problem, found := range map[string]bool{
			"is for a revoked room":       t.Room.revoked,
			"mixes tracks":                !t.sharesTrack(r.Tickets[0]),
			"is out of order":             i > 0 && t.Start.Before(r.Tickets[i-1].Start),
			"has the wrong kind":          t.timely(s.now) != (r.Kind == Subtitle || r.Kind == Preview),
			"is of no use":                !t.timely(s.now) && !t.Stored,
			"merges a failed utterance":   t.hasFailed() && len(r.Tickets) > 1,
			"ignores the backoff":         s.now.Before(t.retryAt),
			"has an unfinished utterance": t.speaking() && r.Kind != Preview && !s.server.Streaming,
		} {
			if found {
				s.Errorf("a request of kind %d %s: %+v", r.Kind, problem, t)
			}
		}
	}
}

func (s *simulation) checkCounters() {
	requests, passages := 0, 0
	for _, r := range s.inProgress {
		if r.Kind == Passage {
			passages++
		} else {
			requests++
		}
		if slices.ContainsFunc(r.Tickets, func(t *Ticket) bool { return t.request != r }) {
			s.Error("a ticket is in two requests")
		}
	}
	if s.requests != requests || s.rooms[0].requests+s.rooms[1].requests != requests ||
		requests > s.server.Concurrency || passages > 1 || s.window() < 1 {
		s.Errorf("%d requests and %d passages are in progress: %+v, %+v", requests, passages, s.Queue, s.rooms)
	}
}

func (s *simulation) step() {
	s.now = s.now.Add(pick(s.random, time.Millisecond, 100*time.Millisecond, time.Second))
	switch n := s.random.IntN(1000); {
	case n == 0:
		s.rooms[0].Revoke()
	case n < 10:
		s.now = s.now.Add(pick(s.random, lateAge, staleAge, catchUpAge))
	case n < 300 && len(s.inProgress) > 0:
		s.answer(s.random.IntN(len(s.inProgress)), pick(s.random, answered, answered, answered, failed, rejected))
	default:
		s.speak(s.random.IntN(len(s.speaking)))
	}
	s.plan()
}

// drain checks that a server that works again gets every remaining utterance.
func (s *simulation) drain() {
	for _, t := range s.speaking {
		if t != nil {
			t.End(time.Second, s.now)
		}
	}
	for deadline := s.now.Add(catchUpAge); len(s.queued) > 0; s.now = s.now.Add(time.Second) {
		if s.now.After(deadline) {
			s.Fatalf("%d tickets are stuck", len(s.queued))
		}
		for len(s.inProgress) > 0 {
			s.answer(0, answered)
		}
		s.plan()
	}
}

func TestInvariantsHoldInRandomMeetings(t *testing.T) {
	for name, server := range map[string]Server{
		"server":    {Concurrency: 4, Previews: true, Merges: true, MergePause: mergePause},
		"serial":    {Concurrency: 1, Merges: true, MergePause: mergePause},
		"streaming": {Concurrency: 3, Streaming: true},
		"engine":    {Concurrency: 2, Previews: true, Allowance: 4 * time.Second, MaxPassage: maxPassage},
	} {
		for seed := range uint64(25) {
			t.Run(fmt.Sprintf("%s/%d", name, seed), func(t *testing.T) {
				s := &simulation{
					T: t, Queue: New(server), random: rand.New(rand.NewPCG(seed, 0)), now: epoch,
					queued: make(map[*Ticket]stage), lastShown: make(map[string]time.Time),
				}
				for i := 0; i < 400 && !t.Failed(); i++ {
					s.step()
				}
				s.drain()
			})
		}
	}
}
