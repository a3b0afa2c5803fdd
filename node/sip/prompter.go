package sip

import (
	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
)

// prompter plays voice prompts on top of the meeting's audio, and hold music while the caller waits.
type prompter struct {
	clips   map[prompts.Name]dsp.Clip
	current prompts.Name
	frame   int // next frame of the current prompt
	onHold  bool
}

// say starts a prompt, unless that prompt is already playing.
func (s *prompter) say(what prompts.Name) {
	if s.current != what {
		s.current, s.frame = what, 0
	}
}

// idle reports whether a new prompt would interrupt none.
func (s *prompter) idle() bool { return s.current == "" || s.current == prompts.Melody }

// duckingGain is the gain applied to the meeting's audio while a prompt plays.
const duckingGain = 0.3

// mix adds 20 ms of the current prompt to f, and reports whether there is nothing left to play.
func (s *prompter) mix(f *dsp.Frame) (silent bool) {
	var own dsp.Frame
	for !s.clips[s.current].Frame(s.frame, &own) {
		again := s.onHold && (s.current != prompts.Melody || s.frame > 0)
		if s.current, s.frame = "", 0; !again {
			return true
		}
		s.current = prompts.Melody
	}
	s.frame++
	for i := range f {
		f[i] = f[i]*duckingGain + own[i]
	}
	return false
}
