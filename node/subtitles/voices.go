package subtitles

import (
	"slices"
	"time"

	"maille/node/subtitles/asr"
)

// This file recognises the people who share a microphone, from one utterance to the next.
//
// A server's speaker labels only hold within one request. A voiceSet therefore keeps a sample of each voice, and has
// the server label the known samples and the new ones together. This needs no support for enrolled speakers, which few
// servers have.

const (
	// maxVoices and maxNewVoices keep a comparison within the 30 s that every server accepts.
	maxVoices    = 7
	maxNewVoices = 3
	// sampleDuration of speech are kept, and sent at the start of a slot of slotDuration.
	sampleDuration = 2500 * time.Millisecond
	slotDuration   = 3 * time.Second
	// minSampleDuration is the least from which a voice is learned. Shorter turns can only match a known one.
	minSampleDuration = 1500 * time.Millisecond
)

// voiceSet holds the voices of one participant. It is not safe for concurrent use.
type voiceSet struct {
	// Rate is the sample rate, in Hz.
	Rate    int
	samples [][]int16
}

func (s *voiceSet) size(d time.Duration) int { return int(d * time.Duration(s.Rate) / time.Second) }

// Identify maps the labels in an utterance to voice numbers, which start at 1. It omits those that it cannot identify.
// diarize sends audio to the server.
func (s *voiceSet) Identify(
	pcm []int16, turns []asr.Segment, diarize func([]int16) ([]asr.Segment, error),
) (map[string]int, error) {
	labels, samples := s.extract(pcm, turns)
	known, slots := len(s.samples), labels
	if known > 0 && len(labels) > 0 {
		audio := make([]int16, (known+len(samples))*s.size(slotDuration))
		for i, sample := range slices.Concat(s.samples, samples) {
			copy(audio[i*s.size(slotDuration):], sample)
		}
		compared, err := diarize(audio)
		if err != nil {
			return nil, err
		}
		slots = make([]string, known+len(samples))
		for i := range slots {
			slots[i] = speakerAt(compared, time.Duration(i)*slotDuration)
		}
	}
	numbers := make(map[string]int)
	for i, label := range labels {
		speaker, candidates := slots[known+i], slots[:known]
		switch at := slices.Index(candidates, speaker); {
		case speaker == "", at >= 0 && slices.Contains(candidates[at+1:], speaker): // the server cannot tell
		case at >= 0:
			numbers[label] = at + 1
		case len(s.samples) < maxVoices && len(samples[i]) >= s.size(minSampleDuration) && !slices.Contains(candidates, ""):
			s.samples = append(s.samples, slices.Clone(samples[i]))
			numbers[label] = len(s.samples)
		}
	}
	return numbers, nil
}

// extract returns a sample of each speaker's longest turn.
func (s *voiceSet) extract(pcm []int16, turns []asr.Segment) (labels []string, samples [][]int16) {
	for _, t := range turns {
		sample := pcm[min(s.size(t.Start), len(pcm)):min(s.size(min(t.End, t.Start+sampleDuration)), len(pcm))]
		if i := slices.Index(labels, t.Speaker); i < 0 && t.Speaker != "" && len(labels) < maxNewVoices {
			labels, samples = append(labels, t.Speaker), append(samples, sample)
		} else if i >= 0 && len(sample) > len(samples[i]) {
			samples[i] = sample
		}
	}
	return labels, samples
}

// speakerAt returns the label that covers most of a slot.
func speakerAt(turns []asr.Segment, start time.Duration) (label string) {
	var longest time.Duration
	for _, t := range turns {
		if overlap := min(t.End, start+sampleDuration) - max(t.Start, start); overlap > longest {
			label, longest = t.Speaker, overlap
		}
	}
	return label
}
