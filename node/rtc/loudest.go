package rtc

import (
	"maille/relay"
	"maille/relay/audio"
)

// joinRanking makes the current track compete with the client's other audio tracks. The caller holds mu.
func (s *Subscriber) joinRanking() {
	s.filter.Leave() // the track of the previous codec
	gate, _ := s.track.Classifier().(*audio.Gate)
	s.filter = audio.NewFilter(s.down.Loudest, gate)
}

// suppressed reports whether p is withheld because the client hears louder tracks, or hears p on a shared stream. The
// caller holds mu.
func (s *Subscriber) suppressed(p *relay.Packet) bool {
	if s.peer.shared.carries(s.down.Sid, p) {
		return true
	}
	pass, resumed := s.filter.Pass(p)
	switch {
	case !pass:
		s.drops.Add(relay.DropSilent)
	case resumed:
		s.out.numbers.Switch(p.Encoding)
	}
	return !pass
}
