package meet

import (
	"cmp"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/transcribe"
)

// startSubtitles is open to every participant, because subtitles are an accessibility aid and store nothing.
func (s *Service) startSubtitles(c *call) (any, error) {
	var q struct{ Language string }
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	return nil, transcriptionError(s.opts.Transcriber.Subtitles(c.ctx, c.room(), q.Language))
}

func (s *Service) setTranscription(c *call) (any, error) {
	var o transcribe.Options
	_, on, err := c.toggle()
	if err = cmp.Or(err, c.decode(&o)); err != nil {
		return nil, err
	}
	if !on {
		return nil, transcriptionError(s.opts.Transcriber.Stop(c.ctx, c.room()))
	}
	if o.Transcript || o.Minutes {
		c.setting = "stored"
	}
	return nil, transcriptionError(s.opts.Transcriber.Set(c.ctx, c.room(), o))
}

func transcriptionError(err error) error {
	switch status.Code(err) {
	case codes.NotFound:
		return errNotStarted
	case codes.FailedPrecondition:
		return &failure{http.StatusConflict, "subtitles_unavailable", status.Convert(err).Message()}
	}
	return err
}
