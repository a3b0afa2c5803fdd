package script

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Participants speak one at a time, because servers usually limit the number of speakers that they forward and would
// deliberately drop the others. Turns are short, so that a short run tests several microphones.
const (
	minTurn   = 2 * time.Second
	maxTurn   = 6 * time.Second
	meanPause = 300 * time.Millisecond
	// unmuteLead is how long a participant waits after unmuting before it starts to speak.
	unmuteLead = 500 * time.Millisecond
)

// SlotLength is the duration of one audio packet. Slot n starts n times this long after the room.
const SlotLength = 20 * time.Millisecond

type turn struct {
	speaker int
	length  time.Duration
}

// drawTurns passes the floor from region to region, and within a region to every microphone before any gets it again.
// Every path between regions thus carries speech within a few turns. With a fixed length, larger regions get more
// turns, so that one round tests every microphone once. Late microphones come first in it, because publications in a
// row are the hardest case for a server that batches its negotiations.
func (s *Script) drawTurns(r *rand.Rand, first, period, fixed time.Duration) timeline[turn] {
	turns := timeline[turn]{period: period}
	var regions [][]int
	for _, member := range s.microphones {
		region := s.Members[member].Region
		i := slices.IndexFunc(regions, func(members []int) bool { return s.Members[members[0]].Region == region })
		if i < 0 {
			i, regions = len(regions), append(regions, nil)
		}
		regions[i] = append(regions[i], member)
	}
	for _, members := range regions {
		r.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	}
	if round := s.interleave(slices.Concat(regions...)); fixed > 0 && len(round) > 0 {
		slices.SortStableFunc(round, func(a, b int) int { return s.publishedEarly(a) - s.publishedEarly(b) })
		for at := first; at < period; at += fixed {
			turns.add(at, turn{speaker: round[int((at-first)/fixed)%len(round)], length: fixed})
		}
		return turns
	}
	for n, at := 0, first; at < period && len(regions) > 0; n++ {
		members := regions[n%len(regions)]
		length := minTurn + r.N(maxTurn-minTurn)
		turns.add(at, turn{speaker: members[n/len(regions)%len(members)], length: length})
		at += length + time.Duration(r.ExpFloat64()*float64(meanPause))
	}
	return turns
}

// publishedEarly returns 0 for a member with a late microphone, and 1 for the others.
func (s *Script) publishedEarly(member int) int {
	if s.Members[member].Microphone == Late {
		return 0
	}
	return 1
}

// floor returns whose turn it is and when it started. ok is false during a pause.
func (s *Script) floor(at time.Duration) (speaker int, since time.Duration, ok bool) {
	since, t, ok := s.turns.latest(at)
	return t.speaker, since, ok && at < since+t.length
}

// MicrophoneOpen reports whether a member's microphone is unmuted, and since when.
func (s *Script) MicrophoneOpen(member int, at time.Duration) (since time.Duration, open bool) {
	microphone := s.Members[member].Microphone
	if s.rollCall {
		speaker, turnStart, ok := s.floor(at)
		return turnStart, ok && speaker == member && at-turnStart < rollCallLead+WordLength+rollCallHold
	}
	since, toggled := s.toggled(member, at)
	if microphone != Muted || toggled {
		return since, microphone != None && (microphone == On) != toggled
	}
	speaker, turnStart, ok := s.floor(at)
	return max(since, turnStart), s.steady || ok && speaker == member
}

// Speaks reports whether a member sends speech.
func (s *Script) Speaks(member int, at time.Duration) bool {
	if speaker, _, ok := s.floor(at); !s.steady && (!ok || speaker != member) {
		return false
	}
	since, open := s.MicrophoneOpen(member, at)
	_, present := s.Present(member, at)
	spoken := at - since - s.lead()
	return present && open && spoken >= 0 && (!s.rollCall || spoken < WordLength)
}

// lead returns the time from an unmute to the first speech.
func (s *Script) lead() time.Duration {
	if s.rollCall {
		return rollCallLead
	}
	return unmuteLead
}

// Speakers appends the members that send speech to out.
func (s *Script) Speakers(out []int, at time.Duration) []int {
	candidates := s.microphones
	if !s.steady {
		speaker, _, _ := s.floor(at)
		candidates = []int{speaker}
	}
	for _, member := range candidates {
		if s.Speaks(member, at) {
			out = append(out, member)
		}
	}
	return out
}
