package controls

import (
	"cmp"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/meet/webapi"
	"maille/node/subtitles"
	"maille/proto/livekit"
)

// startSubtitles is open to every participant, because subtitles are an accessibility aid and store nothing.
func (s *Service) startSubtitles(c *webapi.Call) (any, error) {
	var q struct{ Language string }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	if q.Language == "" && c.Here != c.Room { // a group speaks the language that the hosts have set for the meeting
		main, _ := s.opts.Transcriber.Requested(c.Room)
		q.Language = main.Language
	}
	return nil, transcriptionError(s.opts.Transcriber.Subtitles(c.Ctx, c.Here, q.Language))
}

func (s *Service) setTranscription(c *webapi.Call) (any, error) {
	var o subtitles.Options
	_, on, err := c.Toggle()
	if err = cmp.Or(err, c.Decode(&o)); err != nil {
		return nil, err
	}
	if !on {
		return nil, transcriptionError(s.opts.Transcriber.Stop(c.Ctx, c.Here))
	}
	if o.Transcript || o.Minutes {
		if c.Here != c.Room {
			return nil, webapi.ErrMainRoomOnly
		}
		c.Setting = "stored"
	}
	return nil, transcriptionError(s.opts.Transcriber.Set(c.Ctx, c.Here, o))
}

// markRoomMicrophone stores no decision, because the mark describes a device and a decision applies to a person.
// Refreshed tokens carry the attribute through a reconnect, and the participant's page restores it after a reload.
func (s *Service) markRoomMicrophone(c *webapi.Call) (any, error) {
	identity, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	if identity == "" {
		return nil, webapi.Invalid("an identity is required")
	}
	value := ""
	if on {
		value = "true"
	}
	_, err = api.UpdateParticipant.Call(c.Ctx, s.opts.Rooms.Call, &livekit.UpdateParticipantRequest{
		Room: c.Here, Identity: identity, Attributes: map[string]string{livekit.RoomMicrophoneAttribute: value},
	})
	return nil, err
}

func transcriptionError(err error) error {
	switch status.Code(err) {
	case codes.NotFound:
		return webapi.ErrNotStarted
	case codes.FailedPrecondition:
		return webapi.Fail(http.StatusConflict, "subtitles_unavailable", status.Convert(err).Message())
	}
	return err
}
