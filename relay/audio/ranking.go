package audio

import (
	"sync"
	"sync/atomic"
)

const (
	// Default is the number of voices forwarded unless the room is configured otherwise. Listeners cannot follow a
	// conversation with more simultaneous speakers.
	Default = 3
	// MaxLoudest limits the number of slots in a ranking, because every packet may scan all of them.
	MaxLoudest = 32
	// Overlap is the number of voices that may still be forwarded briefly after losing their slot.
	Overlap = 2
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

// Ranking selects the loudest voices in a room and assigns each a slot. A voice keeps its slot while it is speaking,
// unless another voice is louder by a margin. On its first packet, a new voice can take a free slot or the slot of a
// voice that is not speaking. It can displace a quieter speaker only on its second packet, which prevents a click from
// doing so. A displaced voice is forwarded for a little longer. At most Overlap voices can be in that state at a time,
// which limits how often slots change hands.
//
// Clients can report false levels. To limit the damage, levels are clamped to the range of speech, each owner holds at
// most one slot, and constant noise ranks below speech. A client that fakes loud speech can occupy one slot.
//
// Packets of different voices may be processed concurrently. A lock is taken only when a slot changes hands.
type Ranking struct {
	limit atomic.Int32 // number of slots; 0 forwards all voices
	slots [MaxLoudest]atomic.Pointer[Voice]

	mu      sync.Mutex // guards leaving, and writes to slots and Voice.hasSlot
	leaving [Overlap]*Voice
}

// NewRanking returns a ranking with n slots. If n is 0, all voices are forwarded.
func NewRanking(n int) *Ranking {
	r := new(Ranking)
	r.SetLimit(n)
	return r
}

// SetLimit changes the number of slots. If n is 0, all voices are forwarded.
func (r *Ranking) SetLimit(n int) {
	n = min(max(n, 0), MaxLoudest)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.limit.Store(int32(n))
	for i := n; i < len(r.slots); i++ {
		if v := r.slots[i].Swap(nil); v != nil {
			v.hasSlot.Store(false)
		}
	}
}

// Add returns a voice for one track. owner is an arbitrary string that identifies the track's publisher. A relayed
// track has already been ranked by the node it comes from, so it can displace a quieter speaker on its first packet.
// Otherwise the start of a word would lose one packet at every hop.
func (r *Ranking) Add(owner string, relayed bool) *Voice {
	return &Voice{ranking: r, owner: owner, relayed: relayed}
}

// admits reports whether bid b would win a slot. It does not acquire the lock.
func (r *Ranking) admits(b bid) bool {
	_, ok := r.weakest(b)
	return ok
}

// weakest returns the slot whose holder is easiest to displace, and whether bid b wins that slot.
func (r *Ranking) weakest(b bid) (slot int, ok bool) {
	var quiet, weak *Voice
	atQuiet, atWeak := 0, 0
	for i := range int(r.limit.Load()) {
		h := r.slots[i].Load()
		if h == nil || h.expired(b.now) {
			return i, true
		}
		if quiet == nil || h.spoke.Load() < quiet.spoke.Load() {
			quiet, atQuiet = h, i
		}
		if weak == nil || h.fadesAt.Load() < weak.fadesAt.Load() {
			weak, atWeak = h, i
		}
	}
	switch {
	case quiet == nil:
		return 0, false // another goroutine has just set the limit to 0
	case b.speaksOver(quiet):
		return atQuiet, true
	}
	return atWeak, b.louder(weak)
}

// speaksOver reports whether the bidding voice is speaking and the slot holder h is not.
func (b bid) speaksOver(h *Voice) bool { return b.speaks && b.now-h.spoke.Load() > pause }

// louder reports whether the bidding voice is at least margin decibels louder than the slot holder h.
func (b bid) louder(h *Voice) bool { return b.fadesAt >= h.fadesAt.Load()+margin*dB }

// enter assigns a slot to v if its bid wins one, and reports whether it did.
func (r *Ranking) enter(v *Voice, b bid) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	slot, ok := r.weakest(b)
	for i := range int(r.limit.Load()) {
		if h := r.slots[i].Load(); h != nil && h.owner == v.owner && !h.expired(b.now) {
			slot, ok = i, b.speaksOver(h) || b.louder(h)
		}
	}
	if !ok {
		return false
	}
	if h := r.slots[slot].Load(); h != nil && !r.dismiss(h, b.now) {
		return false
	}
	v.since = b.now
	v.hasSlot.Store(true)
	r.slots[slot].Store(v)
	return true
}

// dismiss evicts h from its slot. It returns false if Overlap voices are already being forwarded without a slot. The
// caller must hold mu.
func (r *Ranking) dismiss(h *Voice, now int64) bool {
	if h.expired(now) {
		h.hasSlot.Store(false)
		return true
	}
	for i, l := range r.leaving {
		if l == nil || l.hasSlot.Load() || l.until.Load() <= now {
			r.leaving[i] = h
			h.until.Store(max(now+tail, h.since+minPass))
			h.hasSlot.Store(false)
			return true
		}
	}
	return false
}

// leave frees the slot held by v.
func (r *Ranking) leave(v *Voice) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range r.slots {
		if r.slots[i].Load() == v {
			r.slots[i].Store(nil)
		}
	}
	v.hasSlot.Store(false)
}
