package doctor

import (
	"context"
	"time"

	"maille/node/transcribe"
	"maille/node/transcribe/asr"
	"maille/node/transcribe/minutes"
	"maille/node/util/redact"
)

const (
	// modelTimeout allows for a server that loads its model at the first request.
	modelTimeout = 30 * time.Second
	// slowSpeechTime is the length of a typical sentence. A slower server falls behind a single speaker.
	slowSpeechTime = 5 * time.Second
)

// speech only warns, because meetings work without a speech server.
func (e *examination) speech(ctx context.Context) {
	o := transcribe.SpeechOptions(e.cfg)
	if o.URL == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, modelTimeout)
	defer cancel()
	o.Dial = e.Net.DialContext
	start := time.Now()
	client, err := asr.New(o)
	if err == nil {
		defer client.Close()
		err = asr.Check(ctx, client, e.cfg.Transcribe.Language)
	}
	switch url, took := redact.URL(o.URL), time.Since(start).Round(time.Millisecond); {
	case err != nil:
		e.report(Warning, "start the speech server, or correct the transcribe settings", "%s cannot transcribe: %v", url, err)
	case took > slowSpeechTime:
		e.report(Warning, "give the speech server a GPU, more cores or a smaller model", "%s took %v for a test clip, so subtitles will be late", url, took)
	default:
		e.report(OK, "", "%s transcribed a test clip in %v", url, took)
	}
}

func (e *examination) minutes(ctx context.Context) {
	o := transcribe.MinutesOptions(e.cfg)
	if o.URL == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, modelTimeout)
	defer cancel()
	o.Dial = e.Net.DialContext
	client, err := minutes.New(o)
	if err == nil {
		defer client.Close()
		err = client.Check(ctx)
	}
	if err != nil {
		e.report(Warning, "start the chat server, or correct the transcribe.minutes settings", "%s cannot write minutes: %v", redact.URL(o.URL), err)
		return
	}
	e.report(OK, "", "%s answered a test request", redact.URL(o.URL))
}
