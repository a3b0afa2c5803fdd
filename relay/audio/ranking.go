package audio

import (
	"slices"
	"sync"
	"unique"
)

const (
	// Default is the number of voices forwarded unless the room is configured otherwise. Listeners cannot follow a
	// conversation with more simultaneous speakers.
	Default = 3
	// MaxLoudest limits the number of voices per subscriber, because every packet may scan all slots of a ranking.
	MaxLoudest = 32
	// Overlap is the number of voices that may still be forwarded briefly after losing their slot.
	Overlap = 2
	// Spare is how many more slots a room's shortlist has than a subscriber's ranking. The shortlist therefore contains
	// the loudest voices of any subscriber that excludes at most Spare tracks: its own microphone and one more.
	Spare = 2
	// ownerShare is the number of slots that one publisher can keep while other speakers have none. It allows for a
	// microphone and a recording.
	ownerShare = 2
)

// Speech detection parameters. Levels are in decibels below overload.
const (
	// floor is the level that counts as silence. The background noise of an open microphone is louder than this.
	floor = 80
	// Levels louder than ceiling are clamped to it. Speech is rarely louder, and a client gains nothing by reporting a
	// higher level.
	ceiling = 15
	// speech is the threshold above which audio counts as speech. Unlike the other levels, it is in decibels above
	// floor. Soft voices and distant microphones exceed it, but a quiet room does not.
	speech = floor - 50
	// In speech, the level changes by at least variation decibels with every syllable. A level that stays constant for
	// steadyTimeout indicates noise, such as a fan, or a client that reports false levels. It does not count as speech,
	// and is treated as steadyPenalty decibels quieter until it varies again.
	variation     = 10
	steadyTimeout = 3 * second
	steadyPenalty = 40
)

// Parameters that control when a voice gains or loses a slot.
const (
	// After a speaker has been quiet for the duration pause, any other speaker can take the slot. This is longer than
	// the gaps between words.
	pause = 300 * second / 1000
	// margin is how many decibels louder a voice must be to take the slot of an active speaker.
	margin = 6
	// A voice's peak loudness decays by fadeRate decibels per second. This is slow relative to margin, so equally loud
	// voices do not displace each other.
	fadeRate = 6
	// A voice loses its slot after being silent or sending no packets for silenceTimeout, which is longer than the
	// pauses between sentences.
	silenceTimeout = second
	// To avoid clipping words, a voice is forwarded for a total of at least minPass, and continues to be forwarded for
	// the duration tail after it loses its slot.
	minPass = 600 * second / 1000
	tail    = 200 * second / 1000
)

// Ranking selects the loudest of the voices offered to it and assigns each a slot. A voice keeps its slot while it is
// speaking, unless another voice is louder by a margin. On its first packet, a new voice can take a free slot or the
// slot of a voice that is not speaking. It can displace a quieter speaker only on its second packet, which prevents a
// click from doing so. A displaced voice is forwarded for a little longer. At most Overlap voices can be in that state
// at a time, which limits how often slots change hands.
//
// Selection has two stages. A room has one ranking on each node, the shortlist, which each track's Gate consults once
// per packet. Each subscriber has its own ranking, which the Filters of its subscriptions consult. Most subscribers are
// offered only the shortlisted packets, so their cost does not depend on the number of tracks.
//
// Clients can report false levels. To limit the damage, levels are clamped to the range of speech, constant noise ranks
// below speech, and a publisher that holds more than its share of the slots yields to any other speaker.
//
// A Ranking is safe for concurrent use. The zero value forwards all voices.
type Ranking struct {
	mu      sync.Mutex // guards slots and leaving
	slots   []slot     // empty if all voices are forwarded
	leaving [Overlap]displaced
}

// slot describes a voice as of the last packet that the ranking was offered. The slot therefore expires when the
// packets stop reaching this ranking, even if the voice continues.
type slot struct {
	voice   *Voice // nil if the slot is free
	since   int64  // when the voice gained the slot
	heard   int64  // when the level was last above floor
	spoke   int64  // see Voice.spoke
	fadesAt int64  // see Voice.fadesAt
	excess  bool   // the owner held more than its share when a slot was last assigned
}

// free reports whether the slot is empty, or its voice has been silent for so long that any other can take it.
func (s *slot) free(now int64) bool { return s.voice == nil || now-s.heard > silenceTimeout }

// displaced is a voice that has lost its slot, and the time until which it is still forwarded.
type displaced struct {
	voice *Voice
	until int64
}

// NewRanking returns a ranking with n slots. If n is 0, all voices are forwarded.
func NewRanking(n int) *Ranking {
	r := new(Ranking)
	r.SetLimit(n)
	return r
}

// ShortlistSize returns the number of slots in the shortlist of a room whose subscribers have n slots each.
func ShortlistSize(n int) int {
	if n == 0 {
		return 0
	}
	return n + Spare
}

// SetLimit changes the number of slots. If n is 0, all voices are forwarded.
func (r *Ranking) SetLimit(n int) {
	n = min(max(n, 0), MaxLoudest+Spare)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n != len(r.slots) {
		slots := make([]slot, n)
		copy(slots, r.slots)
		r.slots = slots
		r.markExcess()
	}
}

// Add returns a voice for one track, with r as its shortlist. owner is an arbitrary string that identifies the track's
// publisher. A relayed track has already been ranked by the node it comes from, so it can displace a quieter speaker on
// its first packet. Otherwise the start of a word would lose one packet at every hop.
func (r *Ranking) Add(owner string, relayed bool) *Voice {
	return &Voice{shortlist: r, owner: unique.Make(owner), relayed: relayed}
}

// offer reports whether to forward a packet of v, and assigns a slot to v if the packet wins one. loud is in decibels
// above floor. A packet with a loudness of 0 neither wins nor renews a slot.
func (r *Ranking) offer(v *Voice, now, loud int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.slots) == 0 {
		return true
	}
	if s := r.slotOf(v); s != nil {
		if !s.free(now) {
			s.spoke, s.fadesAt = v.spoke.Load(), v.fadesAt.Load()
			if loud > 0 {
				s.heard = now
			}
			return true
		}
		*s = slot{}
	}
	if loud > 0 {
		if s := r.contest(v, now); s != nil && r.dismiss(s, v, loud, now) {
			// Treat this single packet as the voice's peak loudness until the next one arrives.
			*s = slot{voice: v, since: now, heard: now, spoke: v.spoke.Load(), fadesAt: max(v.fadesAt.Load(), now+loud*dB)}
			r.endTail(v)
			r.markExcess()
			return true
		}
	}
	for _, l := range r.leaving {
		if l.voice == v {
			return now < l.until
		}
	}
	return false
}

// leave frees the slot held by v.
func (r *Ranking) leave(v *Voice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.slotOf(v); s != nil {
		*s = slot{}
	}
	r.endTail(v)
}

// The methods below require the caller to hold mu.

func (r *Ranking) slotOf(v *Voice) *slot {
	for i := range r.slots {
		if r.slots[i].voice == v {
			return &r.slots[i]
		}
	}
	return nil
}

// contest returns the slot that v wins with its newest packet, or nil.
func (r *Ranking) contest(v *Voice, now int64) *slot {
	var quiet, weak, own, excess *slot
	held := 0
	for i := range r.slots {
		s := &r.slots[i]
		if s.free(now) {
			return s
		}
		if quiet == nil || s.spoke < quiet.spoke {
			quiet = s
		}
		weak = weaker(weak, s)
		if s.voice.owner == v.owner {
			own, held = weaker(own, s), held+1
		} else if s.excess {
			excess = weaker(excess, s)
		}
	}
	switch speaks := v.spoke.Load() >= now; {
	case speaks && now-quiet.spoke > pause:
		return quiet
	case held >= r.share():
		weak = own
	case speaks && excess != nil:
		return excess
	}
	if v.bid.Load() >= weak.fadesAt+margin*dB {
		return weak
	}
	return nil
}

// weaker returns the slot with the quieter voice. a may be nil.
func weaker(a, b *slot) *slot {
	if a == nil || b.fadesAt < a.fadesAt {
		return b
	}
	return a
}

// share returns ownerShare, lowered so that one publisher cannot keep all of several slots.
func (r *Ranking) share() int { return max(1, min(ownerShare, len(r.slots)-1)) }

func (r *Ranking) markExcess() {
	for i := range r.slots {
		s, held := &r.slots[i], 0
		for j := range r.slots {
			if other := r.slots[j].voice; s.voice != nil && other != nil && other.owner == s.voice.owner {
				held++
			}
		}
		s.excess = held > r.share()
	}
}

// dismiss prepares s for the voice v. It returns false if Overlap voices are already being forwarded without a slot.
// The last of those places is kept for a voice that stands out, because noises that take turns would otherwise fill it
// and make a speaker wait.
func (r *Ranking) dismiss(s *slot, v *Voice, loud, now int64) bool {
	if s.free(now) {
		return true
	}
	vacant, last := 0, 0
	for i, l := range r.leaving {
		if l.voice == nil || l.until <= now {
			vacant, last = vacant+1, i
		}
	}
	if vacant == 0 || vacant == 1 && !r.standsOut(v, loud) {
		return false
	}
	r.leaving[last] = displaced{s.voice, max(now+tail, s.since+minPass)}
	return true
}

// standsOut reports whether v is as loud as an active speaker, or clearly louder than every voice that has a slot.
func (r *Ranking) standsOut(v *Voice, loud int64) bool {
	rivals := func(s slot) bool { return v.bid.Load() < s.fadesAt+margin*dB }
	return loud >= floor-ThresholdDBov || !slices.ContainsFunc(r.slots, rivals)
}

func (r *Ranking) endTail(v *Voice) {
	for i, l := range r.leaving {
		if l.voice == v {
			r.leaving[i] = displaced{}
		}
	}
}
