package doctor

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/node/transcribe"
	"maille/node/transcribe/asr"
	"maille/node/transcribe/engine"
	"maille/node/util/redact"
	"maille/relay/fault"
)

// slowSpeechTime is the latency from which participants are told that subtitles are slow.
const slowSpeechTime = 5 * time.Second

// speech only warns, because meetings work without a speech server.
func (e *examination) speech(ctx context.Context) {
	o := transcribe.SpeechOptions(e.cfg)
	if o.URL == "" {
		e.report(OK, "", "subtitles are off; to turn them on, run:  %s", engine.InstallCommand)
		return
	}
	name, fix := redact.URL(o.URL), "start the speech server, or correct the transcribe settings"
	if e.SpeechEngine {
		name, fix = "the speech engine", engine.InstallCommand
	}
	o.Dial = e.Net.DialContext
	client, err := asr.New(o)
	var speakers float64
	var took time.Duration
	if err == nil {
		defer client.Close()
		speakers, took, err = measureSpeech(ctx, client,
			int(cmp.Or(e.cfg.Transcribe.Concurrency, transcribe.DefaultConcurrency)))
	}
	switch took = took.Round(10 * time.Millisecond); {
	case err != nil:
		e.report(Warning, fix, "%s cannot transcribe: %v", name, err)
	case speakers < 1 || took > slowSpeechTime:
		e.report(Warning, "give the speech server a GPU, more cores or a smaller model",
			"%s took %v for a sentence, and can follow %.1f speakers, so subtitles will be late", name, took, speakers)
	default:
		e.report(OK, "", "%s took %v for a sentence, and can follow about %.0f simultaneous speakers", name, took,
			min(speakers, 999))
	}
}

// measureSpeech returns how many seconds of speech the server transcribes per second, and the time for one sentence.
func measureSpeech(
	ctx context.Context, c asr.Client, concurrency int,
) (speakers float64, one time.Duration, err error) {
	pcm, length, err := testSentence(c.SampleRate())
	round := func(n int) (time.Duration, error) {
		ctx, cancel := context.WithTimeout(ctx, modelTimeout)
		defer cancel()
		var wg sync.WaitGroup
		start, errs := time.Now(), make([]error, n)
		for i := range n {
			fault.Critical(&wg, func() {
				var r asr.Result
				r, errs[i] = c.Transcribe(ctx, asr.Request{Audio: asr.Whole(pcm), Language: "en"})
				if errs[i] == nil && r.Text() == "" {
					errs[i] = errors.New("it found no words in a spoken sentence")
				}
			})
		}
		wg.Wait()
		return max(time.Since(start), time.Millisecond), cmp.Or(errs...)
	}
	if err == nil {
		_, err = round(1) // the server may first have to load its model
	}
	if err == nil {
		one, err = round(1)
	}
	speakers = length.Seconds() / one.Seconds()
	// Each round has four times the requests, until the server falls behind or refuses some.
	for n, took := 1, one; err == nil && n < concurrency && took < slowSpeechTime/2; {
		n = min(4*n, concurrency)
		var refused error
		if took, refused = round(n); refused != nil {
			break
		}
		speakers = max(speakers, float64(n)*length.Seconds()/took.Seconds())
	}
	return speakers, one, err
}

// testSentence returns a voice prompt at a rate that divides dsp.Rate.
func testSentence(rate int) (pcm []int16, length time.Duration, err error) {
	clips, _, err := prompts.Load("en", "")
	clip := clips[prompts.Code]
	for i := 0; i < len(clip); i += dsp.Rate / rate { // the prompts contain nothing above 8 kHz
		pcm = append(pcm, clip[i])
	}
	return pcm, clip.Duration(), err
}
