package whip

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// ingressProtocol is the first path element of the endpoint for ingresses, as in LiveKit's ingress service.
const ingressProtocol = "w"

// AdmitFunc starts a stream of the ingress that has the given stream key. Errors are of type *signal.Error.
type AdmitFunc func(r *http.Request, key string) (Stream, error)

// Stream is a session as its ingress sees it. The methods must not block.
type Stream interface {
	// Token returns the access token of the ingress's participant.
	Token() string
	// Describe sets the names and sources of the tracks.
	Describe(tracks []*livekit.AddTrackRequest)
	// Context is done when the session must end.
	Context() context.Context
	// Publishing is called whenever the connected participant's tracks may have changed.
	Publishing(roomSid string, tracks []*livekit.TrackInfo)
	// Left and Ended report the end of the session: Left if the room has ended it, and Ended if the offer was refused.
	// Only the first call counts.
	Left(reason livekit.DisconnectReason)
	Ended(refusal error)
}

// streamKey returns the key from the URL, or otherwise from the Authorization header, where some encoders omit "Bearer".
func streamKey(r *http.Request, inPath string) string {
	return cmp.Or(inPath, strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
}

// follow ends the session when its stream is stopped. The result must be called when the session has ended.
func (s *session) follow() (ended func()) {
	stop := context.AfterFunc(s.stream.Context(), func() { _ = s.unit.Do(s.end) })
	return func() {
		stop()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.stream.Left(s.leave.GetReason())
	}
}

// reportPublishing passes the participant's own tracks to its stream. The caller must hold mu.
func (s *session) reportPublishing(update []*livekit.ParticipantInfo) {
	for _, p := range update {
		if s.stream != nil && p.Sid == s.sid && p.State == livekit.ParticipantInfo_ACTIVE && len(p.Tracks) > 0 {
			s.stream.Publishing(s.roomSid, proto.CloneOf(p).Tracks)
		}
	}
}
