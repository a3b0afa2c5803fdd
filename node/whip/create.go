package whip

import (
	"context"
	"mime"
	"net/http"
	"strings"
	"time"

	"maille/node/auth"
	"maille/node/room/quirks"
	"maille/node/rtc/sdp"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// signalProtocol is the LiveKit signalling protocol version that this package uses on behalf of its clients.
const signalProtocol = 17

// create serves a POST to the endpoint of a protocol. rest is the path element after the endpoint, if there is one.
func (h *Handler) create(w http.ResponseWriter, r *http.Request, protocol, rest string) error {
	startedAt := h.cfg.Now()
	var stream Stream
	s, j, err := h.prepare(w, r, protocol != "whep", func() (token string, err error) {
		if protocol != ingressProtocol {
			return auth.FromRequest(r)
		}
		if stream, err = h.cfg.Admit(r, streamKey(r, rest)); err != nil {
			return "", err
		}
		return stream.Token(), nil
	})
	var roomSession signal.Session
	if err == nil {
		if s.stream = stream; stream != nil {
			stream.Describe(j.Tracks)
		}
		roomSession, err = h.open(r.Context(), s, j)
	}
	if err != nil && stream != nil {
		stream.Ended(err)
	}
	if err != nil {
		if h.cfg.Refused != nil {
			code, _ := signal.Status(err)
			h.cfg.Refused(code)
		}
		return err
	}
	answer, err := h.start(r.Context(), s, roomSession, startedAt)
	if err != nil {
		return err
	}
	head := w.Header()
	head.Set("Content-Type", "application/sdp")
	head.Set("Location", "/"+protocol+"/v1/"+h.cfg.Self+"/"+s.id)
	head.Set("ETag", s.etag)
	head.Set("Accept-Patch", fragmentType)
	for _, link := range s.iceLinks() {
		head.Add("Link", link)
	}
	w.WriteHeader(http.StatusCreated)
	_, _ = w.Write([]byte(answer.String()))
	return nil
}

// prepare validates the token and the offer, and creates a session from them.
func (h *Handler) prepare(w http.ResponseWriter, r *http.Request, publishes bool, authenticate func() (token string, err error)) (*session, *signal.Join, error) {
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != "application/sdp" {
		return nil, nil, refuse(http.StatusUnsupportedMediaType, "Content-Type must be application/sdp, not %q", kind)
	}
	token, err := authenticate()
	if err != nil {
		return nil, nil, err
	}
	claims, err := h.cfg.Verify(token)
	if err == nil {
		err = claims.RequireJoin()
	}
	if err != nil {
		return nil, nil, err
	}
	screen := false
	switch source := r.URL.Query().Get("source"); source {
	case "", "camera":
	case "screen":
		screen = true
	default:
		return nil, nil, refuse(http.StatusBadRequest, "source must be camera or screen, not %q", source)
	}
	text, err := readBody(w, r, maxOffer)
	if err != nil {
		return nil, nil, err
	}
	codecs := h.cfg.Codecs
	if publishes && len(h.cfg.Publishable) > 0 {
		codecs = h.cfg.Publishable
	}
	o, err := newOffer(text, publishes, screen, codecs)
	if err == nil {
		err = o.allowed(claims.Video)
	}
	if err != nil {
		return nil, nil, err
	}
	var v *viewer
	if !publishes {
		v = newViewer(r.URL.Query().Get("participant"), screen)
	}
	j, err := o.join(token, claims)
	if err != nil {
		return nil, nil, err
	}
	j.SetClient(r)
	return newSession(h.cfg.NewID(), j.Room+"\x00"+j.Identity, o, v), j, nil
}

// allowed checks that the grants permit what the offer asks for. Without this check, the room would answer the offer
// and then drop the media.
func (o *offer) allowed(g *auth.Grants) error {
	perm := g.Permission()
	for _, t := range o.tracks {
		if !livekit.MayPublish(perm, t.Type, t.Source) {
			return &auth.Error{Kind: auth.NoGrant, Detail: "it lacks permission to publish " + strings.ToLower(t.Source.String())}
		}
	}
	if len(o.tracks) == 0 && !g.GetCanSubscribe() {
		return &auth.Error{Kind: auth.NoGrant, Detail: "it lacks the grant video.canSubscribe"}
	}
	return nil
}

// join builds the join request for the client's participant.
func (o *offer) join(token string, claims *auth.Claims) (*signal.Join, error) {
	j, err := signal.NewJoin(token, claims, &livekit.JoinRequest{
		ClientInfo:         &livekit.ClientInfo{Protocol: signalProtocol, OtherSdks: quirks.ViaHTTP},
		ConnectionSettings: &livekit.ConnectionSettings{},
		AddTrackRequests:   o.tracks,
		PublisherOffer:     o.description(1),
	})
	if err == nil {
		j.SinglePC = true
	}
	return j, err
}

func (h *Handler) open(ctx context.Context, s *session, j *signal.Join) (roomSession signal.Session, err error) {
	s.unit = h.cfg.Faults.Unit(fault.Session, func(error) { s.conn.Close(signal.CloseInternal, "") }, "room", j.Room, "identity", j.Identity)
	if err := h.add(s); err != nil {
		return nil, err
	}
	if h.cfg.Joined != nil && s.stream == nil { // the audit log gets the join of an ingress from its room
		s.joined = func(r *livekit.JoinResponse) { h.cfg.Joined(j, r) }
	}
	if failed := s.unit.Do(func() { roomSession, err = h.cfg.Host.Join(ctx, j) }); failed != nil {
		err = failed
	}
	if err != nil {
		h.remove(s, false)
	}
	return roomSession, err
}

// start runs the session and returns the room's SDP answer. If there is no answer, or the answer rejects a media
// section, the session is ended (RFC 9725 section 4.4.3).
func (h *Handler) start(ctx context.Context, s *session, roomSession signal.Session, startedAt time.Time) (*sdp.Description, error) {
	s.unit.Go(nil, func() { h.run(s, roomSession) }) // counted in h.runs by add
	answer, err := s.answer(ctx)
	if h.cfg.Answered != nil {
		first := livekit.Respond(&livekit.JoinResponse{})
		if err != nil {
			first = livekit.Respond(&livekit.LeaveRequest{})
		}
		h.cfg.Answered(first, h.cfg.Now().Sub(startedAt))
	}
	if err == nil {
		s.etag = etag(answer)
		for i, section := range answer.Sections {
			if section.Port == "0" {
				err = refuse(http.StatusUnprocessableEntity, "the %s section was rejected: offer another codec or profile", s.offer.sdp.Sections[i].Kind)
			}
		}
	}
	if err != nil {
		if s.stream != nil {
			s.stream.Ended(err)
		}
		s.end()
		return nil, err
	}
	return answer, nil
}

// etag identifies an ICE session (RFC 9725 section 4.3.1) by the node's ICE username fragment.
func etag(answer *sdp.Description) string { return `"` + answer.Ufrag + `"` }

// iceLinks returns the Link headers that advertise STUN and TURN servers (RFC 9725 section 4.6).
func (s *session) iceLinks() (out []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for _, s := range s.servers {
		for _, url := range s.Urls {
			link := "<" + url + `>; rel="ice-server"`
			if s.Username != "" {
				link += `; username="` + quote.Replace(s.Username) + `"; credential="` + quote.Replace(s.Credential) + `"; credential-type="password"`
			}
			out = append(out, link)
		}
	}
	return out
}
