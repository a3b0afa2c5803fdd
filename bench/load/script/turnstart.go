package script

import "time"

const (
	// WordLength is the speech that counts as the start of a turn. In a roll call, it is the whole turn.
	WordLength = 400 * time.Millisecond
	// WordSlots is the number of its packets.
	WordSlots = int(WordLength / SlotLength)
	// In a roll call, a participant speaks rollCallLead after switching its microphone on, which is about a human's
	// reaction time, and mutes rollCallHold after the word.
	rollCallLead = 300 * time.Millisecond
	rollCallHold = 200 * time.Millisecond
)

// TurnStart is the first WordLength of speech in a turn.
type TurnStart struct {
	Speaker int
	Slot    int64 // of its first packet
}

// At returns when the speech starts.
func (t TurnStart) At() time.Duration { return time.Duration(t.Slot) * SlotLength }

// TurnStarts returns the starts of the turns that begin after from, and up to to. It leaves out a turn whose speaker
// does not speak for all of WordLength, or mutes less than margin afterwards.
func (s *Script) TurnStarts(from, to, margin time.Duration) (out []TurnStart) {
	if s.steady {
		return nil
	}
	for n, end := s.turns.count(from), s.turns.count(to); n < end; n++ {
		at, t := s.turns.event(n)
		opened, _ := s.MicrophoneOpen(t.speaker, at)
		start := TurnStart{t.speaker, int64((max(at, opened+s.lead()) + SlotLength - 1) / SlotLength)}
		last := start.At() + WordLength - SlotLength
		since, open := s.MicrophoneOpen(t.speaker, last+margin)
		if open && since == opened && s.Speaks(t.speaker, start.At()) && s.Speaks(t.speaker, last) {
			out = append(out, start)
		}
	}
	return out
}
