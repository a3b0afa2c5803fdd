package main

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"time"

	"maille/bench/speech/score"
	"maille/node/subtitles/asr"
)

// Targets from the end of a word to the screen, without the server's time.
const (
	medianWordLatency = 2 * time.Second
	maxWordLatency    = 4 * time.Second
)

// Seconds of silence in which the page publishes its microphone, and in which the last subtitle arrives.
const leadIn, leadOut = 3, 8

// fromPage plays each clip from the built-in page, and compares the result with a direct transcription of the whole clip.
func (r *rig) fromPage(ctx context.Context, o options) error {
	clips, errs := loadClips(o)
	if errs != nil {
		return errs
	}
	// The model's whole audio context is slower, but a long recording needs it.
	if err := r.spawn(ctx, "speech-full", fullContextPort+"/health", nil, o.speech, "--port", fullContextPort, "--audio-ctx", "0", "--threads", "2"); err != nil {
		return err
	}
	for _, c := range clips {
		direct, err := transcribeWhole(ctx, c)
		if err != nil {
			return err
		}
		server := &instantServer{said: direct}
		if c.name == wordsClip {
			server.said = wordEnds(c.pcm)
		}
		listener := httptest.NewServer(server)
		shown, err := play(ctx, o.maille, r.out, listener.URL, c)
		listener.Close()
		if err != nil {
			return err
		}
		var previewed time.Duration
		for _, d := range server.previews {
			previewed += d
		}
		fmt.Printf("== %s from the page, %.0f s: %d utterances (%.0f s) and %d previews (%.0f s)\n", c.name, duration(c.pcm).Seconds(),
			len(server.utterances), duration(slices.Concat(server.utterances...)).Seconds(), len(server.previews), previewed.Seconds())
		errs = errors.Join(errs, checkLatency(c, server.said, shown, medianWordLatency, maxWordLatency),
			checkAccuracy(ctx, c, direct.words, server.utterances))
	}
	return errs
}

// play returns the words on another participant's screen.
func play(ctx context.Context, maille, out, serverURL string, c clip) (shown timedText, err error) {
	dir, pcm := filepath.Join(out, c.name), slices.Concat(silence(leadIn), c.pcm, silence(leadOut))
	if err := os.WriteFile(dir+".wav", asr.WAV(pcm), 0o644); err != nil {
		return shown, err
	}
	err = runPage(ctx, pageOptions{
		Binary: maille, Out: dir, Audio: dir + ".wav", Seconds: duration(pcm).Seconds(), Browser: "chromium",
		Server: serverURL,
	})
	if err != nil {
		return shown, err
	}
	var seen observation
	err = readJSON(filepath.Join(dir, observationFile), &seen)
	for _, w := range seen.Words {
		shown.add(w.Word, time.Duration(w.At-seen.Started)*time.Millisecond-leadIn*time.Second)
	}
	return shown, err
}

// checkAccuracy has the real server transcribe the utterances that the node sent, which gives the text of a transcript.
func checkAccuracy(ctx context.Context, c clip, direct []string, utterances [][]int16) error {
	said := words(c.text)
	if len(said) == 0 {
		fmt.Println("== word error rate: not measured without a reference text; see -help")
		return nil
	}
	var stored []string
	for _, pcm := range utterances {
		text, err := transcribeDirectly(ctx, fullContextPort, c.language, pcm)
		if err != nil {
			return err
		}
		stored = append(stored, words(text)...)
	}
	rate := func(text []string) float64 { return 100 * float64(score.Distance(said, text)) / float64(len(said)) }
	fmt.Printf("  direct: %s\n  maille: %s\n== word error rate, %d words: %.1f%% directly, %.1f%% through maille\n", direct, stored, len(said), rate(direct), rate(stored))
	if rate(stored)-rate(direct) > maxExtraErrors {
		return fmt.Errorf("%s: the target is at most %d points more errors", c.name, maxExtraErrors)
	}
	return nil
}

func checkLatency(c clip, direct, shown timedText, median, most time.Duration) error {
	var latencies []time.Duration
	for _, m := range score.Anchors(direct.words, shown.words) {
		latencies = append(latencies, shown.times[m.B]-direct.times[m.A])
	}
	n := len(latencies)
	if n == 0 {
		return fmt.Errorf("%s: no spoken word was shown", c.name)
	}
	slices.Sort(latencies)
	fmt.Printf("== latency of %d of %d words: median %.1f s, 95%% within %.1f s, maximum %.1f s\n", n, len(direct.words), latencies[n/2].Seconds(), latencies[n*95/100].Seconds(), latencies[n-1].Seconds())
	if latencies[n/2] > median || latencies[n-1] > most {
		return fmt.Errorf("%s: the targets are a median of %v and at most %v", c.name, median, most)
	}
	return nil
}
