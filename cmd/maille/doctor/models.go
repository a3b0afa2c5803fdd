package doctor

import (
	"context"
	"log/slog"
	"time"

	"maille/node/minutes"
	"maille/node/minutes/drafting"
	"maille/node/minutes/localmodel"
)

const (
	// modelTimeout allows for a server that loads its model at the first request.
	modelTimeout = 30 * time.Second
	// installedModelTimeout also allows for a slow disk and the lowest CPU priority.
	installedModelTimeout = time.Minute
)

// minutes only warns, because meetings work without them.
func (e *examination) minutes(ctx context.Context) {
	m := e.cfg.Transcribe.Minutes
	install := localmodel.InstallCommand
	if m.ModelDir != "" && m.ModelDir != localmodel.Product.DefaultDir() {
		install += " --dir " + m.ModelDir
	}
	switch {
	case m.Enabled():
		e.chat(ctx, modelTimeout, "start the chat server, or correct the transcribe.minutes settings")
	case minutes.Enabled(m):
		e.chat(ctx, installedModelTimeout, install)
	case m.ModelDir != "":
		e.report(Warning, install, "minutes are off, because transcribe.minutes.model_dir contains no model")
	default:
		e.report(OK, "", "minutes are off; to turn them on, run:  %s", install)
	}
}

func (e *examination) chat(ctx context.Context, timeout time.Duration, fix string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	chat, err := minutes.OpenChat(ctx, e.cfg, e.Net.DialContext, slog.New(slog.DiscardHandler))
	if err != nil {
		e.report(Warning, fix, "minutes cannot be written: %v", err)
		return
	}
	defer chat.Close()
	client, err := drafting.New(chat.Options)
	if err == nil {
		defer client.Close()
		err = chat.Explain(client.Check(ctx))
	}
	switch {
	case err == nil:
		e.report(OK, "", "%s answered a test request; to test its minutes, run:  maille minutes check", chat.Name)
	case ctx.Err() != nil && !e.cfg.Transcribe.Minutes.Enabled():
		e.report(Warning, "it only gets spare CPU time: try again when the machine is idle, add cores, or set "+
			"transcribe.minutes.url", "%s did not answer in time; the machine seems to be busy", chat.Name)
	default:
		e.report(Warning, fix, "%s cannot write minutes: %v", chat.Name, err)
	}
}
