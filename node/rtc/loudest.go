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

// withholds reports whether p is not sent now, because the client hears louder tracks, hears p on a shared stream, or
// gets it from the backlog. The caller holds mu.
func (s *Subscriber) withholds(p *relay.Packet) bool {
	if s.started && s.peer.shared.carries(s.down.Sid, p) {
		return true
	}
	pass, resumed := s.filter.Pass(p)
	switch {
	case !pass:
		s.drops.Add(relay.DropSilent)
	case s.delays(p, resumed):
		return true
	case resumed:
		s.out.numbers.Switch(p.Encoding)
	}
	return !pass
}
