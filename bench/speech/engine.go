package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Targets for the installed engine, from the end of a word to the screen.
const (
	engineLatency   = 4 * time.Second // median
	engineErrorRate = 10              // percent
)

// measureEngine plays a long dialogue from the built-in page to nodes that run the engine in o.engine, and scores what
// a participant in another region sees.
func measureEngine(ctx context.Context, o options) error {
	out, err := filepath.Abs(o.out)
	if err = errors.Join(err, os.MkdirAll(out, 0o755)); err != nil {
		return err
	}
	c, said, err := dialogue(o.language, o.duration)
	if err != nil {
		return err
	}
	shown, err := play(ctx, o.maille, out, o.engine, c)
	if err != nil {
		return err
	}
	rate := 100 * float64(editDistance(said.words, shown.words)) / float64(len(said.words))
	fmt.Printf("== %s, %.0f s, %d words: word error rate %.1f%% on the screen\n", c.name, duration(c.pcm).Seconds(),
		len(said.words), rate)
	err = checkLatency(c, said, shown, engineLatency, o.duration)
	if len(shown.times) == 0 || shown.times[len(shown.times)-1] < said.times[len(said.times)-1] {
		err = errors.Join(err, errors.New("the subtitles stopped before the end"))
	}
	if rate >= engineErrorRate {
		err = errors.Join(err, fmt.Errorf("the target is under %d%% word errors", engineErrorRate))
	}
	return err
}

// dialogue returns turns of one to four sentences, which only a breath separates. A word's time is estimated from its
// place in the sentence.
func dialogue(language string, length time.Duration) (c clip, said timedText, err error) {
	const sentenceCount, breath, turnPause = 64, speechRate * 3 / 10, speechRate
	c = clip{name: "dialogue-" + language, language: language}
	sentences, err := loadSentences(language, sentenceCount)
	random := rand.New(rand.NewPCG(1, 1))
	for i := 0; err == nil && duration(c.pcm) < length; c.pcm = append(c.pcm, make([]int16, turnPause)...) {
		for range 1 + random.IntN(4) {
			s := sentences[i*7%len(sentences)]
			i++
			pcm, all := trimSilence(s.pcm), words(s.text)
			for n, word := range all {
				part := len(pcm) * len(strings.Join(all[:n+1], "")) / len(strings.Join(all, ""))
				said.add(word, duration(c.pcm)+duration(pcm[:part]))
			}
			c.pcm = slices.Concat(c.pcm, pcm, make([]int16, breath))
		}
	}
	return c, said, err
}

func trimSilence(pcm []int16) []int16 {
	floor := slices.Max(pcm) / 100 // -40 dB
	end := len(pcm)
	for end > 1 && pcm[end-1] < floor {
		end--
	}
	return pcm[slices.IndexFunc(pcm, func(s int16) bool { return s >= floor }):end]
}
