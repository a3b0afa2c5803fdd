package whip

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/fault"
	"maille/relay/fifo"
)

const (
	// maxOffer limits an SDP offer, in bytes. Browser offers with two media sections are up to 10 kB.
	maxOffer = 64 << 10
	// maxFragment limits the body of a PATCH, in bytes. It fits 64 candidates, from a client with many addresses.
	maxFragment = 16 << 10
	// maxSessions limits the sessions on one node, as signal.DefaultMaxSessions does for WebSockets.
	maxSessions = signal.DefaultMaxSessions
	// maxPerIdentity limits the sessions of one identity in a room. The room ends older sessions, so more than two
	// occur only if a client retries too quickly.
	maxPerIdentity = 4
	// endedRetention is how long a DELETE still succeeds after its session has ended. OBS closes its peer connection
	// before it sends the DELETE.
	endedRetention = time.Minute
)

// Config configures a Handler. Answered, Refused, Joined and Denied may be nil.
type Config struct {
	// Self is this node's name. It is included in session URLs.
	Self string
	// Verify checks a token.
	Verify func(token string) (*auth.Claims, error)
	// Admit checks the stream key of a request to /w.
	Admit AdmitFunc
	Host  signal.Host
	// Forward forwards a session request to the node that owns the session.
	Forward func(ctx context.Context, node string, r *meshpb.SessionRequest) (*meshpb.SessionResponse, error)
	// Codecs lists the MIME types that clients may send and receive.
	Codecs []string
	// Publishable, unless it is empty, lists the only MIME types that clients may send.
	Publishable []string
	// Answered is called with the room's first response to each join; see signal.Config.
	Answered func(first *livekit.SignalResponse, took time.Duration)
	// Refused is called with the HTTP status of each POST that is rejected before it reaches a room.
	Refused func(status int)
	// Joined is called for each accepted join; see signal.Config.
	Joined func(*signal.Join, *livekit.JoinResponse)
	// Denied is called for each refused join.
	Denied func(signal.Denial)
	// NewID returns an unguessable session ID, which is the only credential for PATCH and DELETE.
	NewID func() string
	Now   func() time.Time
	Log   *slog.Logger
	// Faults recovers the panics of sessions. It may be nil.
	Faults *fault.Monitor
}

// Handler serves /whip/v1, /whep/v1, /w and the session URLs under them.
type Handler struct {
	meshrpc.UnimplementedSessionsServer
	cfg  Config
	runs sync.WaitGroup // running sessions

	mu       sync.Mutex // guards the fields below
	closed   bool
	sessions map[string]*session
	byOwner  map[string]int       // session count by owner
	ended    map[string]time.Time // end time by session ID, kept for endedRetention
	endings  fifo.Queue[string]   // the keys of ended, oldest first
}

func New(cfg Config) *Handler {
	return &Handler{cfg: cfg, sessions: make(map[string]*session), byOwner: make(map[string]int), ended: make(map[string]time.Time)}
}

func (h *Handler) Close() error {
	h.mu.Lock()
	h.closed = true
	for _, s := range h.sessions {
		s.conn.Close(signal.CloseGoingAway, "the node is shutting down")
	}
	h.mu.Unlock()
	h.runs.Wait()
	return nil
}

func (h *Handler) add(s *session) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.closed:
		return signal.Unavailable("the node is shutting down", nil)
	case len(h.sessions) >= maxSessions:
		return signal.Unavailable("the node is full", nil)
	case h.byOwner[s.owner] >= maxPerIdentity:
		return refuse(http.StatusTooManyRequests, "this identity already has %d sessions starting or closing; retry in a few seconds", maxPerIdentity)
	}
	h.sessions[s.id] = s
	h.byOwner[s.owner]++
	h.runs.Add(1)
	return nil
}

// remove deletes a session and then wakes anything that is waiting for it to end. It remembers only sessions that the host
// has accepted, because refusals have no rate limit.
func (h *Handler) remove(s *session, accepted bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.sessions, s.id)
	if h.byOwner[s.owner]--; h.byOwner[s.owner] == 0 {
		delete(h.byOwner, s.owner)
	}
	now := h.cfg.Now()
	for h.endings.Len() > 0 && now.Sub(h.ended[*h.endings.At(0)]) > endedRetention {
		delete(h.ended, h.endings.Pop())
	}
	if accepted {
		h.ended[s.id] = now
		h.endings.Push(s.id)
	}
	close(s.ended)
	h.runs.Done()
}

// run runs a participant's session until it ends.
func (h *Handler) run(s *session, roomSession signal.Session) {
	defer h.remove(s, true)
	if s.stream != nil {
		defer s.follow()()
	}
	if err := roomSession.Run(context.Background(), s.conn); err != nil && !errors.Is(err, signal.ErrClosed) {
		h.cfg.Log.Debug("WHIP session ended", "err", err)
	}
	s.conn.Close(signal.CloseSessionEnded, "")
}

// ServeHTTP serves the endpoints and the session URLs, such as /whip/v1/{node}/{id}.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	signal.SetOrigin(w.Header(), r)
	protocol, rest, _ := strings.Cut(strings.Trim(r.URL.Path, "/"), "/")
	rest = strings.TrimPrefix(strings.TrimPrefix(rest, "v1"), "/")
	if node, id, ok := strings.Cut(rest, "/"); ok {
		h.serveSession(w, r, node, id)
		return
	}
	switch {
	case rest != "" && protocol != ingressProtocol:
		writeProblem(w, http.StatusNotFound, "not found: POST an SDP offer to /"+protocol+"/v1")
	case r.Method == http.MethodPost:
		if err := h.create(w, r, protocol, rest); err != nil {
			if h.cfg.Denied != nil {
				h.cfg.Denied(signal.NewDenial(r, h.cfg.Verify, err))
			}
			h.writeError(w, r, err)
		}
	case r.Method == http.MethodOptions:
		w.Header().Set("Accept-Post", "application/sdp") // RFC 9725 section 4.2
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		// Players use this header to recognise a WHEP endpoint (draft-ietf-wish-whep section 4.2).
		w.Header().Set("Content-Type", "application/sdp")
	default:
		w.Header().Set("Allow", "GET, HEAD, OPTIONS, POST")
		writeProblem(w, http.StatusMethodNotAllowed, "POST an SDP offer here; PATCH and DELETE go to the URL in the Location header")
	}
}

// readBody reads a request body of at most limit bytes.
func readBody(w http.ResponseWriter, r *http.Request, limit int64) (string, error) {
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return "", refuse(http.StatusRequestEntityTooLarge, "the request body contains more than %d bytes", limit)
	}
	if err != nil {
		return "", refuse(http.StatusBadRequest, "failed to read the request body")
	}
	return string(b), nil
}
