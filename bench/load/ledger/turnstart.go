package ledger

import (
	"math/bits"
	"slices"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

const (
	// TurnStartDeadline is the time after which the start of a turn counts as lost. It is longer than AudioDeadline,
	// because a server may deliver up to 3 s of it late, when a subscription is ready.
	TurnStartDeadline = 5 * time.Second
	// heardSlots is the part of a word that a listener needs to understand it: 80%.
	heardSlots = script.WordSlots * 4 / 5
	// turnLookahead is how early a turn's account is opened. It covers the interval between audits, and a speaker whose
	// load agent started before this one.
	turnLookahead = time.Second
)

// turnStart is the start of a turn that has not been audited yet.
type turnStart struct {
	script.TurnStart
	receptions []reception // in the order of Ledger.subscribers
}

// reception is what one subscriber has received of a turn's start.
type reception struct {
	slots   uint32        // one bit for each packet
	latency time.Duration // of the first packet that arrived, from its time in the script
}

func (t *turnStart) includes(speaker int, slot uint16, at time.Duration) bool {
	return t.Speaker == speaker && int(slot-uint16(t.Slot)) < script.WordSlots && at <= t.At()+TurnStartDeadline
}

// StartsTurn reports whether HearSlot would count a speech packet.
func (l *Ledger) StartsTurn(speaker int, slot uint16, at time.Duration) bool {
	return slices.ContainsFunc(l.turnStarts, func(t turnStart) bool { return t.includes(speaker, slot, at) })
}

// HearSlot records that a subscriber has received a speech packet that a browser would play. slot holds the low bits
// of the packet's slot.
func (l *Ledger) HearSlot(s *Subscriber, speaker int, slot uint16, at time.Duration) {
	for _, t := range l.turnStarts {
		if !t.includes(speaker, slot, at) {
			continue
		}
		offset, r := slot-uint16(t.Slot), &t.receptions[s.index]
		if r.slots == 0 {
			r.latency = max(0, at-t.At()-time.Duration(offset)*script.SlotLength)
		}
		r.slots |= 1 << offset
	}
}

// auditTurnStarts opens the accounts of the coming turns, and counts those whose deadline has passed.
func (l *Ledger) auditTurnStarts(now time.Duration) {
	for _, t := range l.script.TurnStarts(l.turnsOpened, now+turnLookahead, muteRace) {
		l.turnStarts = append(l.turnStarts, turnStart{t, make([]reception, len(l.subscribers))})
	}
	l.turnsOpened = now + turnLookahead
	for len(l.turnStarts) > 0 && l.turnStarts[0].At()+TurnStartDeadline <= now {
		l.countTurnStart(l.turnStarts[0])
		l.turnStarts = slices.Delete(l.turnStarts, 0, 1)
	}
}

// countTurnStart expects a turn's start at everyone whom the script has listening, whether or not they are connected
// and subscribed.
func (l *Ledger) countTurnStart(t turnStart) {
	stays := func(member int) bool {
		return l.script.PresentDuring(member, t.At()-joinGrace, t.At()+TurnStartDeadline)
	}
	if t.At() < l.from || t.At()+script.WordLength > l.until || !stays(t.Speaker) {
		return
	}
	for i, s := range l.subscribers {
		if s.member == t.Speaker || !l.script.Members[s.member].Subscribes || !stays(s.member) {
			continue
		}
		r := t.receptions[i]
		slots := bits.OnesCount32(r.slots)
		l.add(result.TurnStart, t.Speaker, s, result.Amount{
			Expected: script.WordLength.Milliseconds(), Received: int64(slots) * script.SlotLength.Milliseconds(),
		})
		l.count(result.FirstWord, t.Speaker, s, 1, slots >= heardSlots)
		if slots > 0 {
			s.line.TurnLatency.Add(r.latency)
		}
	}
}
