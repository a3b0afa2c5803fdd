// Package script derives from a scenario what the participants of a room do, and when: who is present, whose camera and
// microphone are on, who speaks and who writes.
//
// A script depends only on its Spec, so every load agent computes the same one. An agent therefore knows what the
// participants of other agents send, without relying on the server under test. Times are relative to the room's start.
package script

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// awayTime is how long a participant that leaves temporarily stays away.
	awayTime = 5 * time.Second
	// maxPeriod limits the size of a script. A longer one repeats.
	maxPeriod = time.Hour
	// minInterval limits a room to 3.6 million events of each kind per period, whatever its Spec says.
	minInterval = time.Millisecond
	never       = 100 * 365 * 24 * time.Hour
)

// Device is the state in which a participant publishes its camera or microphone.
type Device uint8

// The states of a device. A microphone that starts muted is unmuted during its owner's speaking turns. A late one is
// treated alike, but is not published before its first turn.
const (
	None Device = iota
	On
	Muted
	Late
)

// Member is a participant of a room.
type Member struct {
	Identity string
	Region   int           // index into the run's list of regions
	Arrival  time.Duration // when it first dials
	// LineDelay is the one-way delay of its emulated access line.
	LineDelay time.Duration
	// Subscribes is false for a participant that asks for no media.
	Subscribes         bool
	Camera, Microphone Device
	Screen             bool
}

// Spec describes a room.
type Spec struct {
	Seed    uint64
	Number  uint64 // distinguishes the rooms of a run
	Members []Member
	Length  time.Duration // 0 if unknown
	End     time.Duration // when everyone leaves for good, or 0
	Turn    time.Duration // the length of every speaking turn, or 0 for random ones
	// The mean intervals at which each member leaves and rejoins, mutes or unmutes, and sends a chat message. 0 means
	// never.
	Return, Mute, Chat time.Duration
	// Steady makes all open microphones send speech continuously, instead of in turns.
	Steady bool
	// RollCall makes each turn a single word, for which the speaker switches its microphone on. Mute then affects only
	// cameras.
	RollCall  bool
	FirstTurn time.Duration // when the first speaking turn starts
}

// Script is the course of one meeting. It does not change, so it is safe for concurrent use. Members are identified by
// their index in Members.
type Script struct {
	Members []Member

	steady      bool
	rollCall    bool
	end         time.Duration
	microphones []int   // members that have one
	videos      []Video // in display order
	turns       timeline[turn]
	chat        timeline[int]        // the authors
	leaves      []timeline[struct{}] // by member
	toggles     []timeline[struct{}] // by member; each mutes or unmutes its camera and microphone
}

// New returns the script of a room.
func New(spec Spec) *Script {
	period := maxPeriod
	if spec.Length > 0 {
		period = min(spec.Length, maxPeriod)
	}
	s := &Script{Members: spec.Members, steady: spec.Steady, rollCall: spec.RollCall, end: cmp.Or(spec.End, never)}
	s.videos = s.listVideos()
	for i, m := range s.Members {
		if m.Microphone != None {
			s.microphones = append(s.microphones, i)
		}
	}
	r := rand.New(rand.NewPCG(spec.Seed, spec.Number))
	s.turns = s.drawTurns(r, spec.FirstTurn, period, spec.Turn)
	s.leaves = s.byMember(s.drawEvents(r, spec.Return, period))
	s.toggles = s.byMember(s.drawEvents(r, spec.Mute, period))
	s.chat = s.drawEvents(r, spec.Chat, period)
	return s
}

// drawEvents returns a Poisson process in which each member acts at the given mean interval.
func (s *Script) drawEvents(r *rand.Rand, interval, period time.Duration) timeline[int] {
	events := timeline[int]{period: period}
	if interval <= 0 {
		return events
	}
	mean := float64(max(interval/time.Duration(len(s.Members)), minInterval))
	for at := r.ExpFloat64() * mean; at < float64(period); at += r.ExpFloat64() * mean {
		events.add(time.Duration(at), r.IntN(len(s.Members)))
	}
	return events
}

func (s *Script) byMember(events timeline[int]) []timeline[struct{}] {
	each := slices.Repeat([]timeline[struct{}]{{period: events.period}}, len(s.Members))
	for i, member := range events.values {
		each[member].add(events.times[i], struct{}{})
	}
	return each
}

// Present reports whether a member is in the meeting, or trying to join it. since is when it last arrived or returned,
// or when it will if it is absent.
func (s *Script) Present(member int, at time.Duration) (since time.Duration, present bool) {
	if at >= s.end {
		return never, false
	}
	since = s.Members[member].Arrival
	if left, _, ok := s.leaves[member].latest(at); ok && left >= since {
		since = left + awayTime
	}
	return since, at >= since
}

// PresentDuring reports whether a member is present without interruption from one time to another.
func (s *Script) PresentDuring(member int, from, to time.Duration) bool {
	since, _ := s.Present(member, to)
	return since <= from
}

// NextDeparture returns when a member next leaves. ok is false if it never does.
func (s *Script) NextDeparture(member int, after time.Duration) (at time.Duration, ok bool) {
	leaves := &s.leaves[member]
	if len(leaves.times) == 0 {
		return s.end, s.end != never
	}
	at, _ = leaves.event(leaves.count(after))
	return min(at, s.end), true
}

// toggled reports whether a member's devices are in the opposite of their initial state, and when they last changed.
func (s *Script) toggled(member int, at time.Duration) (since time.Duration, toggled bool) {
	since, _, _ = s.toggles[member].latest(at)
	return since, s.toggles[member].count(at)%2 == 1
}

// CameraOn reports whether a member's camera is unmuted.
func (s *Script) CameraOn(member int, at time.Duration) bool {
	camera := s.Members[member].Camera
	_, toggled := s.toggled(member, at)
	return camera != None && (camera == On) != toggled
}

// Message is a chat message.
type Message struct {
	ID     int // unique in its room, and increasing
	Author int
	At     time.Duration
}

// Messages returns the messages that are written after from, and up to to.
func (s *Script) Messages(from, to time.Duration) (out []Message) {
	for id, end := s.chat.count(from), s.chat.count(to); id < end; id++ {
		at, author := s.chat.event(id)
		if _, present := s.Present(author, at); present {
			out = append(out, Message{ID: id, Author: author, At: at})
		}
	}
	return out
}

// Message returns a message by its ID. ok is false if the script has no such message.
func (s *Script) Message(id int) (m Message, ok bool) {
	if id < 0 || len(s.chat.times) == 0 {
		return m, false
	}
	at, author := s.chat.event(id)
	return Message{ID: id, Author: author, At: at}, true
}
