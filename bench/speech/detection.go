package main

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"time"

	"maille/bench/speech/score"
	"maille/node/sip/dsp"
	"maille/node/subtitles/segment"
)

// wordFrames is the distance between the words in the file of -words (1.5 s).
const wordFrames = 75

// tally counts speech, and how much of it the detector did not send.
type tally struct{ total, lost int }

func (t *tally) add(sent bool) {
	if t.total++; !sent {
		t.lost++
	}
}

// detection measures the speech that never reaches a server. It runs the detector alone, on audio that has passed through Opus.
func detection(o options) (errs error) {
	for _, c := range []struct {
		name    string
		enabled bool
		target  float64 // percent
		measure func(*tally) error
	}{
		{"single words", o.words != "", 1, func(t *tally) error { return t.words(o.words) }},
		{"meetings", o.recordings != "", 5, func(t *tally) error { return t.meetings(o.recordings, "anull") }},
		{"meetings with gain control", o.recordings != "", 3, func(t *tally) error { return t.meetings(o.recordings, "dynaudnorm=f=150:g=11:m=30:p=0.5") }},
		{"French, 10 dB above noise", o.sentences > 0, 2, func(t *tally) error { return t.sentences(o.sentences, -25, -35) }},
		{"a quiet voice (-45 dB)", o.sentences > 0, 2, func(t *tally) error { return t.sentences(o.sentences, -45, -75) }},
	} {
		if !c.enabled {
			fmt.Printf("== %s: not measured; see -help\n", c.name)
			continue
		}
		var t tally
		if err := c.measure(&t); err != nil || t.total == 0 {
			return errors.Join(fmt.Errorf("%s: found no speech", c.name), err)
		}
		lost := 100 * float64(t.lost) / float64(t.total)
		if fmt.Printf("== %s: %.1f%% never sent (%d of %d)\n", c.name, lost, t.lost, t.total); lost > c.target {
			errs = errors.Join(errs, fmt.Errorf("%s: the target is %v%%", c.name, c.target))
		}
	}
	return errs
}

// sentFrames reports for each packet whether it became part of an utterance.
func sentFrames(packets []packet) []bool {
	sent, s, origin := make([]bool, len(packets)), segment.New(speechRate), time.Unix(0, 0)
	var next int
	note := func(chunks []segment.Chunk) {
		for _, c := range chunks {
			if c.First {
				next = max(0, int(c.Start.Sub(origin)/dsp.FrameTime))
			}
			for end := min(next+len(c.PCM)*dsp.Rate/speechRate/dsp.FrameSize, len(sent)); next < end; next++ {
				sent[next] = true
			}
		}
	}
	var seq uint16
	for i, p := range packets {
		now := origin.Add(time.Duration(i+1) * dsp.FrameTime)
		if len(p.payload) > 0 {
			seq++
			note(s.Push(segment.Packet{Seq: seq, Timestamp: uint32(i * dsp.FrameSize), Level: p.level, HasLevel: true, Payload: p.payload}, now))
		}
		note(s.Tick(now))
	}
	note(s.Flush())
	return sent
}

// words counts a word as sent if its loudest frame is.
func (t *tally) words(file string) error {
	packets, err := encode("-i", file)
	sent := sentFrames(packets)
	for start := 0; start+wordFrames <= len(packets); start += wordFrames {
		loudest := start
		for i := start; i < start+wordFrames; i++ {
			if packets[i].level < packets[loudest].level {
				loudest = i
			}
		}
		t.add(sent[loudest])
	}
	return err
}

// meetings counts the frames in which somebody speaks according to the labels, which include short pauses.
func (t *tally) meetings(dir, filter string) error {
	turns, err := loadTurns(dir)
	if err != nil {
		return err
	}
	for name, spans := range turns {
		packets, err := encode("-i", filepath.Join(dir, name+".flac"), "-af", filter)
		if err != nil {
			return err
		}
		for i, sent := range sentFrames(packets) {
			at := float64(i) * dsp.FrameTime.Seconds()
			if slices.ContainsFunc(spans, func(s score.Turn) bool { return s.Start <= at && at < s.End }) {
				t.add(sent)
			}
		}
	}
	return nil
}

// sentences counts the frames that are audible in the studio recordings. Levels are RMS, in dBov.
func (t *tally) sentences(n int, speechLevel, noiseLevel float64) error {
	const leadFrames = 125 // the detector has adapted to the noise by then
	sentences, err := loadSentences("fr", n)
	noise, noiseErr := pinkNoise(dsp.Rate, 9)
	if err := errors.Join(err, noiseErr); err != nil {
		return err
	}
	for _, s := range sentences {
		speech, err := render(dsp.Rate, "-i", s.file)
		if err != nil {
			return err
		}
		mixed := make([]int16, leadFrames*dsp.FrameSize+len(speech))
		mix(mixed, noise[:len(mixed)], noiseLevel)
		mix(mixed[leadFrames*dsp.FrameSize:], speech, speechLevel)
		packets, err := encodePCM(mixed)
		if err != nil {
			return err
		}
		for i, sent := range sentFrames(packets)[leadFrames:] {
			if s.packets[i].level <= audibleLevel {
				t.add(sent)
			}
		}
	}
	return nil
}

func mix(into, pcm []int16, level float64) {
	var power float64
	for _, v := range pcm {
		power += float64(v) * float64(v) / float64(len(pcm))
	}
	gain := math.MaxInt16 * math.Pow(10, level/20) / math.Sqrt(power)
	for i, v := range pcm {
		into[i] += int16(gain * float64(v))
	}
}
