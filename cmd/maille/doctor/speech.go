package doctor

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"maille/node/subtitles"
	"maille/node/subtitles/asr"
	"maille/node/subtitles/engine"
	"maille/node/util/redact"
	"maille/relay/fault"
)

// slowSpeechTime is the latency from which participants are told that subtitles are slow.
const slowSpeechTime = 5 * time.Second

// engineStartTimeout allows the speech engine to load its models at the lowest CPU priority.
const engineStartTimeout = 2 * time.Minute

// speech only warns, because meetings work without a speech server.
func (e *examination) speech(ctx context.Context) {
	t := e.cfg.Transcribe
	switch {
	case t.Enabled():
		e.speechServer(ctx)
	case subtitles.Enabled(t):
		e.speechEngine(ctx)
	case t.EngineDir != "":
		e.report(Warning, engine.InstallCommand+" --dir "+t.EngineDir,
			"subtitles are off, because transcribe.engine_dir contains no speech engine")
	default:
		e.report(OK, "", "subtitles are off; to turn them on, run:  %s", engine.InstallCommand)
	}
}

func (e *examination) speechServer(ctx context.Context) {
	const fix = "start the speech server, or correct the transcribe settings"
	o := subtitles.SpeechOptions(e.cfg)
	o.Dial = e.Net.DialContext
	name := redact.URL(o.URL)
	client, err := asr.New(o)
	var speakers float64
	var took time.Duration
	if err == nil {
		defer client.Close()
		concurrency := int(cmp.Or(e.cfg.Transcribe.Concurrency, subtitles.DefaultConcurrency))
		speakers, took, err = measureSpeech(ctx, client, concurrency, modelTimeout)
	}
	if err != nil {
		e.report(Warning, fix, "%s cannot transcribe: %v", name, err)
		return
	}
	e.reportSpeed(name, speakers, took, "give the speech server a GPU, more cores or a smaller model")
}

func (e *examination) speechEngine(ctx context.Context) {
	dir, install := e.cfg.Transcribe.EngineDir, engine.InstallCommand
	if dir != engine.Product.DefaultDir() {
		install += " --dir " + dir
	}
	client := engine.Start(dir, slog.New(slog.DiscardHandler)) // requests return its errors
	defer client.Close()
	e.measureEngine(ctx, client, client.Passes(), install)
	if client.Outdated() {
		e.report(Warning, install, "%s", engine.OutdatedNotice)
	}
}

func (e *examination) measureEngine(ctx context.Context, client asr.Client, passes float64, install string) {
	const name = "the speech engine"
	const moreCPU = "it only gets spare CPU time: try again when the machine is idle, add cores, or set transcribe.url"
	speakers, took, err := measureSpeech(ctx, client, 1, engineStartTimeout)
	switch {
	case errors.Is(err, context.DeadlineExceeded) || errors.Is(err, engine.ErrBusy):
		e.report(Warning, moreCPU, "%s did not answer in time; the machine seems to be busy", name)
	case err != nil:
		e.report(Warning, install, "%s cannot transcribe: %v", name, err)
	default:
		e.reportSpeed(name, speakers/passes, took, moreCPU)
	}
}

func (e *examination) reportSpeed(name string, speakers float64, took time.Duration, fix string) {
	took = took.Round(10 * time.Millisecond)
	if speakers < 1 || took > slowSpeechTime {
		e.report(Warning, fix, "%s took %v for a sentence, and can follow %.1f speakers, so subtitles will be late",
			name, took, speakers)
		return
	}
	e.report(OK, "", "%s took %v for a sentence, and can follow about %.0f simultaneous speakers", name, took,
		min(speakers, 999))
}

// measureSpeech returns how many seconds of speech the server transcribes per second, and the time for one sentence.
func measureSpeech(
	ctx context.Context, c asr.Client, concurrency int, timeout time.Duration,
) (speakers float64, one time.Duration, err error) {
	pcm, err := engine.TestSentence(c.SampleRate())
	length := time.Duration(len(pcm)) * time.Second / time.Duration(c.SampleRate())
	round := func(n int) (time.Duration, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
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
