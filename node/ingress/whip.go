package ingress

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/node/signal"
	"maille/node/whip"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// tokenTTL is the validity of a WHIP encoder's token, which only nodes see and which is needed only to join.
	tokenTTL = time.Minute
	// leaveTimeout is how long a stopped stream waits for its WHIP session to end. Package whip takes at most 5 s.
	leaveTimeout = 6 * time.Second
)

var errNotConnected = errors.New("the encoder sent an offer, but its session ended before it connected; check that it can reach the media port")

// refusalStatus maps the codes of refusals to HTTP statuses. Any other code means that the encoder should retry.
var refusalStatus = map[codes.Code]int{
	codes.Unauthenticated: http.StatusUnauthorized, codes.PermissionDenied: http.StatusForbidden,
	codes.FailedPrecondition: http.StatusPreconditionFailed, codes.ResourceExhausted: http.StatusTooManyRequests,
}

// AdmitWHIP implements whip.AdmitFunc.
func (s *Service) AdmitWHIP(r *http.Request, key string) (whip.Stream, error) {
	from, _ := netip.ParseAddr(clientaddr.Of(r).Client(s.deps.Config.TrustsProxy))
	st, in, err := s.open(viaWHIP, key, from)
	if err != nil {
		return nil, &signal.Error{Status: cmp.Or(refusalStatus[status.Code(err)], http.StatusServiceUnavailable), Text: errorText(err)}
	}
	w := &whipStream{st: st, result: make(chan error, 1)}
	st.unit.Go(nil, func() { st.run(w.wait) }) // counted in s.wg by begin
	w.token, err = s.deps.Keys.Mint(s.signingKey(in), &auth.Claims{
		Identity: in.Info.ParticipantIdentity, Name: in.Info.ParticipantName, Metadata: in.Info.ParticipantMetadata, Kind: "ingress", Attributes: st.attributes(),
		Video: &auth.Grants{RoomJoin: true, Room: in.Info.RoomName, CanSubscribe: new(false), CanPublishData: new(false)},
	}, tokenTTL)
	if err != nil {
		err = signal.Unavailable("no valid API key may use the room of the ingress; add one", err)
		w.Ended(err)
		return nil, err
	}
	return w, nil
}

// signingKey returns a valid API key that may use the room of an ingress, or "". It prefers the key that created the
// ingress, but an ingress outlives that key.
func (s *Service) signingKey(in *meshpb.Ingress) string {
	keys := s.deps.Keys
	for _, key := range slices.Concat(keys.Lineage(in.ApiKey), keys.ValidKeys()) {
		if keys.Has(key) && s.deps.Config.Current().Scopes.Allows(key, in.Info.RoomName) {
			return key
		}
	}
	return ""
}

// whipStream implements whip.Stream.
type whipStream struct {
	st        *stream
	token     string
	connected atomic.Bool
	result    chan error // capacity 1; holds the first result
}

func (w *whipStream) wait() error {
	select {
	case err := <-w.result:
		return err
	case <-w.st.ctx.Done():
	}
	select {
	case <-w.result:
	case <-time.After(leaveTimeout):
	}
	return nil
}

func (w *whipStream) Token() string            { return w.token }
func (w *whipStream) Context() context.Context { return w.st.ctx }

func (w *whipStream) Describe(tracks []*livekit.AddTrackRequest) {
	audio, video := w.st.ingress.Info.Audio, w.st.ingress.Info.Video
	for _, t := range tracks {
		if t.Type == livekit.TrackType_AUDIO {
			t.Name, t.Source = audio.GetName(), cmp.Or(audio.GetSource(), t.Source)
		} else {
			t.Name, t.Source = video.GetName(), cmp.Or(video.GetSource(), t.Source)
		}
	}
}

func (w *whipStream) Publishing(roomSid string, tracks []*livekit.TrackInfo) {
	w.connected.Store(true)
	w.st.publishing(roomSid, tracks)
}

func (w *whipStream) Left(why livekit.DisconnectReason) {
	err := finalError(why)
	if err == nil && !w.connected.Load() {
		err = errNotConnected
	}
	w.end(err)
}

func (w *whipStream) Ended(refusal error) {
	_, text := signal.Status(refusal)
	w.end(errors.New(text))
}

func (w *whipStream) end(err error) {
	select {
	case w.result <- err:
	default:
	}
}
