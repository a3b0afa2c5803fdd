package ledger

import (
	"slices"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

// muteRace is the speech before a mute that is not expected. The mute request can overtake those packets.
const muteRace = 200 * time.Millisecond

// auditAudio counts the speech packets that were sent up to the given time, and have not been counted yet.
func (l *Ledger) auditAudio(upTo time.Duration) {
	var speakers []int
	for ; time.Duration(l.nextSlot)*script.SlotLength <= upTo; l.nextSlot++ {
		at := time.Duration(l.nextSlot) * script.SlotLength
		if at < l.from || at >= l.until {
			continue
		}
		speakers = slices.DeleteFunc(l.script.Speakers(speakers[:0], at), func(member int) bool {
			_, open := l.script.MicrophoneOpen(member, at+muteRace)
			return !open || !l.settled(member, at)
		})
		for _, s := range l.subscribers {
			if l.script.Members[s.member].Subscribes && l.settled(s.member, at) {
				l.auditSlot(s, speakers)
			}
		}
	}
}

// auditSlot counts one slot for one subscriber. A gap is the speech that is missed in a row. It continues through
// changes of speaker, but does not grow during pauses.
func (l *Ledger) auditSlot(s *Subscriber, speakers []int) {
	due, missed := false, false
	for _, speaker := range speakers {
		if speaker != s.member {
			heard := s.receiver.Heard(speaker, l.nextSlot)
			l.count(result.Audio, speaker, s, script.SlotLength.Milliseconds(), heard)
			due, missed = true, missed || !heard
		}
	}
	if due {
		s.audio.note(&s.silence, script.SlotLength, !missed)
	}
}
