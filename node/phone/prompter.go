package phone

import (
	"maille/node/phone/prompts"
	"maille/node/sound"
)

// speech is what the caller hears besides the meeting: a sentence, and a melody while the caller waits.
type speech struct {
	clips  map[prompts.Name]sound.Clip
	saying prompts.Name
	frame  int // the next one of it
	waits  bool
}

// say begins a sentence, unless it is under way.
func (s *speech) say(what prompts.Name) {
	if s.saying != what {
		s.saying, s.frame = what, 0
	}
}

// quieter is the part of the meeting's sound that is left while a sentence is heard.
const quieter = 0.3

// mix adds 20 ms to f, and reports whether no sentence is left to say.
func (s *speech) mix(f *sound.Frame) (silent bool) {
	var own sound.Frame
	for !s.clips[s.saying].Frame(s.frame, &own) {
		again := s.waits && (s.saying != prompts.Melody || s.frame > 0)
		if s.saying, s.frame = "", 0; !again {
			return true
		}
		s.saying = prompts.Melody
	}
	s.frame++
	for i := range f {
		f[i] = f[i]*quieter + own[i]
	}
	return false
}
