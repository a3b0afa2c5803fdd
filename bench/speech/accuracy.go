package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"maille/bench/speech/score"
	"maille/node/subtitles/asr"
)

const (
	// maxExtraErrors is the target for the word error rate, in percentage points above that of the original files.
	maxExtraErrors  = 3
	maxAddedLatency = 700 * time.Millisecond
)

// accuracy compares the subtitles that another region receives with direct transcriptions of the same sentences.
func (r *rig) accuracy(ctx context.Context, language string, n int) error {
	sentences, err := loadSentences(language, n)
	if err != nil || n == 0 {
		return err
	}
	var pair [2]*participant
	for i := range pair {
		if pair[i], err = join(ctx, language, i, nil); err != nil {
			return err
		}
		defer pair[i].Close()
	}
	if _, err := pair[0].transcribe(ctx, `{"language":"`+language+`"}`); err != nil {
		return err
	}
	var total, directErrors, subtitleErrors int
	var latencies []time.Duration
	for _, s := range sentences {
		direct, err := transcribeDirectly(ctx, speechPort, language, s.pcm)
		if err != nil {
			return err
		}
		subtitle, added, err := r.say(ctx, pair[0], pair[1], s)
		if err != nil {
			return err
		}
		fmt.Printf("%s\n  direct:%s\n  maille:%s (%d ms)\n", s.text, direct, subtitle, added.Milliseconds())
		if subtitle == "" {
			return errors.New("a sentence has no subtitle; is the speech server too slow?")
		}
		total += len(words(s.text))
		directErrors += score.Distance(words(s.text), words(direct))
		subtitleErrors += score.Distance(words(s.text), words(subtitle))
		latencies = append(latencies, added.Round(time.Millisecond))
	}
	slices.Sort(latencies)
	rate := func(wrong int) float64 { return 100 * float64(wrong) / float64(total) }
	fmt.Printf("== %s, %d words: word error rate %.1f%% directly, %.1f%% through maille; added latency median %v, maximum %v\n",
		language, total, rate(directErrors), rate(subtitleErrors), latencies[n/2], latencies[n-1])
	if rate(subtitleErrors-directErrors) > maxExtraErrors || latencies[n-1] > maxAddedLatency {
		return fmt.Errorf("%s: the targets are at most %d points more errors and %v", language, maxExtraErrors, maxAddedLatency)
	}
	return nil
}

func transcribeDirectly(ctx context.Context, port, language string, pcm []int16) (text string, err error) {
	server, err := asr.New(asr.Options{URL: loopback + port + "/v1"})
	if err != nil {
		return "", err
	}
	defer server.Close()
	result, err := server.Transcribe(ctx, asr.Request{Audio: asr.Whole(pcm), Language: language})
	for _, segment := range result.Segments {
		text += " " + segment.Text
	}
	return text, err
}
