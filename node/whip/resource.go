package whip

import (
	"context"
	"mime"
	"net/http"
	"slices"
	"strings"

	"maille/node/signal"
	meshpb "maille/proto/mesh"
)

// serveSession serves a request to a session's URL. The session may be on another node.
func (h *Handler) serveSession(w http.ResponseWriter, r *http.Request, node, id string) {
	switch r.Method {
	case http.MethodOptions:
		w.Header().Set("Accept-Patch", fragmentType)
		return
	case http.MethodGet, http.MethodHead:
		w.WriteHeader(http.StatusNoContent)
		return
	case http.MethodPatch, http.MethodDelete:
	default:
		w.Header().Set("Allow", "GET, HEAD, OPTIONS, PATCH, DELETE")
		writeProblem(w, http.StatusMethodNotAllowed, "a session URL supports PATCH and DELETE")
		return
	}
	body, err := readBody(w, r, maxFragment)
	if err != nil {
		h.writeError(w, r, err)
		return
	}
	q := &meshpb.SessionRequest{
		Method: r.Method, Id: id, ContentType: r.Header.Get("Content-Type"), IfMatch: strings.Join(r.Header.Values("If-Match"), ","), Body: []byte(body),
	}
	var a *meshpb.SessionResponse
	if node == h.cfg.Self {
		a, err = h.Call(r.Context(), q)
	} else {
		a, err = h.cfg.Forward(r.Context(), node, q)
	}
	if err != nil {
		h.writeError(w, r, &signal.Error{Status: http.StatusNotFound, Text: "the node that served this session is gone; POST a new offer", Err: err})
		return
	}
	if a.Text != "" {
		writeProblem(w, int(a.Status), a.Text)
		return
	}
	for name, value := range map[string]string{"Content-Type": a.ContentType, "ETag": a.Etag} {
		if value != "" {
			w.Header().Set(name, value)
		}
	}
	w.WriteHeader(int(a.Status))
	_, _ = w.Write(a.Body)
}

// Call implements meshrpc.SessionsServer for this node's sessions. It always returns a nil error.
func (h *Handler) Call(ctx context.Context, q *meshpb.SessionRequest) (*meshpb.SessionResponse, error) {
	h.mu.Lock()
	s := h.sessions[q.Id]
	_, ended := h.ended[q.Id]
	h.mu.Unlock()
	var a *meshpb.SessionResponse
	err := refuse(http.StatusNotFound, "there is no such session; POST a new offer")
	switch {
	case s == nil && ended && q.Method == http.MethodDelete:
		return &meshpb.SessionResponse{Status: http.StatusOK}, nil
	case s == nil:
	case q.Method == http.MethodDelete:
		s.end()
		return &meshpb.SessionResponse{Status: http.StatusOK}, nil
	case q.Method == http.MethodPatch:
		if failed := s.unit.Do(func() { a, err = h.patch(ctx, s, q) }); failed != nil {
			err = failed
		}
	}
	if err != nil {
		status, text := signal.Status(err)
		return &meshpb.SessionResponse{Status: uint32(status), Text: text}, nil
	}
	return a, nil
}

// patch accepts trickled candidates, or restarts ICE if the credentials have changed (RFC 9725 section 4.3).
func (h *Handler) patch(ctx context.Context, s *session, q *meshpb.SessionRequest) (*meshpb.SessionResponse, error) {
	if kind, _, _ := mime.ParseMediaType(q.ContentType); kind != fragmentType {
		return nil, refuse(http.StatusUnsupportedMediaType, "Content-Type must be %s, not %q", fragmentType, kind)
	}
	f, err := parseFragment(string(q.Body))
	if err != nil {
		return nil, err
	}
	select {
	case s.patchLock <- struct{}{}:
		defer func() { <-s.patchLock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	switch tags := strings.Split(strings.ReplaceAll(q.IfMatch, " ", ""), ","); {
	case q.IfMatch == "":
		return nil, refuse(http.StatusPreconditionRequired, "If-Match is missing: send the ETag of the session, or * to restart ICE")
	case slices.Contains(tags, "*"), slices.Contains(tags, `"*"`): // the example in RFC 9725 section 4.3.3 has the quotes
	case !slices.Contains(tags, s.etag):
		return nil, refuse(http.StatusPreconditionFailed, "If-Match is stale because ICE has restarted: the current ETag is %s", s.etag)
	}
	if f.ufrag == "" || f.ufrag == s.offer.sdp.Ufrag {
		return &meshpb.SessionResponse{Status: http.StatusNoContent}, nil
	}
	answer, err := s.restartICE(ctx, f, h.cfg.Now())
	if err != nil {
		return nil, err
	}
	s.etag = etag(answer)
	return &meshpb.SessionResponse{Status: http.StatusOK, ContentType: fragmentType, Etag: s.etag, Body: []byte(answerFragment(answer))}, nil
}
