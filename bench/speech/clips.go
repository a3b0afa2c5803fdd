package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/sip/dsp"
)

// clip is audio to play from the page.
type clip struct {
	name, language string
	text           string  // what is said, if that is known
	pcm            []int16 // at speechRate
}

const wordsClip = "words"

// wordEnds times single words by their level, because Whisper spreads them over the pauses. Digits stand in for them.
func wordEnds(pcm []int16) (t timedText) {
	const fadeRatio = 10 // 20 dB
	var start time.Duration
	for slot := range slices.Chunk(pcm, wordFrames*dsp.FrameSize*speechRate/dsp.Rate) {
		end := len(slot) - 1
		for floor := slices.Max(slot) / fadeRatio; end > 0 && slot[end] < floor; end-- {
		}
		t.add(strconv.Itoa(len(t.words)%10), start+duration(slot[:end]))
		start += duration(slot)
	}
	return t
}

func silence(seconds int) []int16 { return make([]int16, seconds*speechRate) }

func loadClips(o options) (clips []clip, err error) {
	for _, source := range [][2]string{{"conversation", o.conversation}, {wordsClip, o.words}} {
		c, file := clip{name: source[0], language: "en"}, source[1]
		if file == "" {
			fmt.Printf("== %s from the page: not measured; see -help\n", c.name)
			continue
		}
		text, err := os.ReadFile(strings.TrimSuffix(file, filepath.Ext(file)) + ".txt")
		if err != nil && !os.IsNotExist(err) {
			return nil, err
		}
		if c.pcm, err = render(speechRate, "-i", file); err != nil {
			return nil, err
		}
		c.text = string(text)
		clips = append(clips, c)
	}
	if o.sentences == 0 {
		return clips, nil
	}
	noisy, err := noisyFrench(o.sentences)
	return append(clips, noisy), err
}

// noisyFrench returns sentences that are 10 dB above pink noise.
func noisyFrench(n int) (clip, error) {
	c := clip{name: "noisy", language: "fr"}
	sentences, err := loadSentences(c.language, n)
	if err != nil {
		return c, err
	}
	for _, s := range sentences {
		speech := make([]int16, len(s.pcm))
		mix(speech, s.pcm, -25)
		c.pcm, c.text = slices.Concat(c.pcm, silence(1), speech), c.text+" "+s.text
	}
	noise, err := pinkNoise(speechRate, len(c.pcm)/speechRate+1)
	if err == nil {
		mix(c.pcm, noise[:len(c.pcm)], -35)
	}
	return c, err
}

func pinkNoise(rate, seconds int) ([]int16, error) {
	return render(rate, "-f", "lavfi", "-i", fmt.Sprint("anoisesrc=c=pink:seed=1:d=", seconds), "-af", "highpass=80")
}
