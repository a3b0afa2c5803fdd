package signal

import (
	"context"
	"net/http"
	"time"

	"github.com/coder/websocket"

	"maille/relay/fault"
)

const (
	// preparedTimeout is how long a prepared socket may wait for its join. The page then opens another.
	preparedTimeout = time.Minute
	// One in preparedShare of Config.MaxSessions may be waiting, in addition to the sessions. Anyone can fill that share,
	// which only costs the others the time of a handshake.
	preparedShare = 10
	// maxPreparedQuery limits the join of a prepared socket, in bytes. It is what package intake lets any request have.
	maxPreparedQuery = 8 << 10
)

type preparedKey struct{}

// Prepared returns the handler of /rtc/prepare, with which the built-in page opens its socket while the user is still in
// the lobby. The socket has no token, and nothing knows of it until its first message: the query of a request for /rtc.
// The node acknowledges that with an empty text message, and calls join with that request. join is h with its middleware.
func (h *Handler) Prepared(join http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case h.prepared <- struct{}{}:
		default:
			http.Error(w, "too many sockets are waiting; join through /rtc", http.StatusServiceUnavailable)
			return
		}
		s, err := Accept(w, r, h.cfg.Faults, fault.Session)
		if err != nil {
			<-h.prepared
			return
		}
		query, ok := h.awaitQuery(s)
		if !ok {
			s.Finish(CloseSessionEnded, "no join has arrived")
			<-h.prepared
			return
		}
		<-h.prepared
		defer s.Finish(CloseSessionEnded, "the join was refused") // the page asks /rtc/validate why
		r = r.Clone(context.WithValue(r.Context(), preparedKey{}, s))
		r.URL.Path, r.URL.RawQuery = "/rtc", query
		join.ServeHTTP(discardedResponse{}, r)
	})
}

// awaitQuery reads and acknowledges the first message of a prepared socket.
func (h *Handler) awaitQuery(s *Socket) (query string, ok bool) {
	defer s.unit.AfterFunc(preparedTimeout, func() { s.Close(CloseSessionEnded, "no join has arrived") }).Stop()
	defer context.AfterFunc(h.ctx, func() { s.Close(CloseGoingAway, "the node is shutting down") })()
	s.ws.SetReadLimit(maxPreparedQuery)
	defer s.ws.SetReadLimit(MaxMessage)
	kind, b, err := s.ws.Read(s.ctx)
	if err != nil || kind != websocket.MessageText {
		return "", false
	}
	return string(b), s.acknowledge()
}

// acknowledge does not count as the first message, after which heartbeats may be sent. It returns false if the socket is
// closing.
func (s *Socket) acknowledge() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = append(s.queue, frame{text: true})
	s.wakeWriter()
	return !s.closing
}

// accept upgrades a request, unless it has arrived on a prepared socket.
func (h *Handler) accept(w http.ResponseWriter, r *http.Request) (*Socket, error) {
	if s, ok := r.Context().Value(preparedKey{}).(*Socket); ok {
		return s, nil
	}
	return Accept(w, r, h.cfg.Faults, fault.Session)
}

// discardedResponse takes the refusal of a join whose request has already been answered.
type discardedResponse struct{}

func (discardedResponse) Header() http.Header         { return make(http.Header) }
func (discardedResponse) Write(b []byte) (int, error) { return len(b), nil }
func (discardedResponse) WriteHeader(int)             {}
