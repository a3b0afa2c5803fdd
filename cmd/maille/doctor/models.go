package doctor

import (
	"context"
	"time"

	"maille/node/transcribe"
	"maille/node/transcribe/minutes"
	"maille/node/util/redact"
)

// modelTimeout allows for a server that loads its model at the first request.
const modelTimeout = 30 * time.Second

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
	e.report(OK, "", "%s answered a test request; to test its minutes, run:  maille minutes check", redact.URL(o.URL))
}
