package signal

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/limits/machinesize"
	"maille/node/room/quirks"
	"maille/node/telemetry/traces"
	"maille/node/util/pause"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Config configures a Handler.
type Config struct {
	Verifier *auth.Verifier
	Host     Host
	// MaxSessions limits concurrent sockets; 0 means DefaultMaxSessions, scaled to the machine.
	MaxSessions int
	// Faults recovers the panics of sessions. It may be nil.
	Faults *fault.Monitor
	// Log may be nil.
	Log *slog.Logger
	// Refused is called with the HTTP status of every rejected WebSocket request. It may be nil.
	Refused func(status int)
	// Answered is called once for each session returned by Host.Join. first is the first join, reconnect or leave
	// response queued for the client, or nil if the session ended without one. took is the time since Host.Join was
	// called. Answered may be nil.
	Answered func(first *livekit.SignalResponse, took time.Duration)
	// Joined is called for each accepted join, before the client is notified. It may be nil.
	Joined func(*Join, *livekit.JoinResponse)
	// Denied is called for each refused join. It may be nil.
	Denied func(Denial)
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// Handler serves /rtc, /rtc/validate, /rtc/v1 and /rtc/v1/validate.
type Handler struct {
	cfg      Config
	prepared chan struct{}   // holds a value for each prepared socket that is waiting
	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc

	mu      sync.Mutex // guards the fields below
	closed  bool
	pending int // requests in ServeHTTP, including open sockets
	sockets map[*socket]struct{}
	idle    chan struct{} // closed once the handler is closed and pending reaches 0
}

func New(cfg Config) *Handler {
	if cfg.MaxSessions == 0 {
		cfg.MaxSessions = machinesize.Scale(DefaultMaxSessions)
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	h := &Handler{
		cfg: cfg, prepared: make(chan struct{}, cfg.MaxSessions/preparedShare),
		sockets: make(map[*socket]struct{}), idle: make(chan struct{}),
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

func (h *Handler) Sessions() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.sockets)
}

// AwaitResumes waits until the clients that are resuming now can survive Close, or until ctx is done.
func (h *Handler) AwaitResumes(ctx context.Context) {
	now, wait := h.cfg.Now(), time.Duration(0)
	h.mu.Lock()
	for s := range h.sockets {
		wait = max(wait, s.settledAt.Sub(now))
	}
	h.mu.Unlock()
	pause.For(ctx, wait)
}

// Close rejects new clients, closes every socket with CloseGoingAway and waits for the sessions to end.
// http.Server.Close does not close hijacked connections, so call both.
func (h *Handler) Close() error {
	h.cancel()
	h.mu.Lock()
	if !h.closed {
		h.closed = true
		for s := range h.sockets {
			s.Close(CloseGoingAway, "the node is shutting down")
		}
		if h.pending == 0 {
			close(h.idle)
		}
	}
	h.mu.Unlock()
	<-h.idle
	return nil
}

// enter admits and counts a request. It fails if MaxSessions is reached or the handler is closed.
func (h *Handler) enter() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return Unavailable("the node is shutting down", nil)
	}
	if h.pending >= h.cfg.MaxSessions {
		return Unavailable("the node is full", nil)
	}
	h.pending++
	return nil
}

func (h *Handler) exit() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pending--
	if h.closed && h.pending == 0 {
		close(h.idle)
	}
}

func (h *Handler) track(s *socket) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sockets[s] = struct{}{}
	if h.closed {
		s.Close(CloseGoingAway, "the node is shutting down")
	}
}

func (h *Handler) untrack(s *socket) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.sockets, s)
}

func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if allowOrigin(w, r) {
		return
	}
	path := collapse(r.URL.Path)
	v1 := path == "/rtc/v1" || path == "/rtc/v1/validate"
	switch {
	case path != "/rtc" && path != "/rtc/validate" && !v1:
		http.Error(w, "not found", http.StatusNotFound)
		return
	case r.Method != http.MethodGet:
		w.Header().Set("Allow", "GET")
		http.Error(w, "method not allowed", http.StatusMethodNotAllowed)
		return
	}
	upgrade := !strings.HasSuffix(path, "/validate")
	if upgrade && !isUpgrade(r) {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	if err := h.enter(); err != nil {
		h.refuse(w, r, nil, err)
		return
	}
	defer h.exit()
	checking := traces.Start(r.Context(), "check token")
	j, err := h.prepare(r, v1)
	traces.End(checking, err)
	switch {
	case err != nil:
		h.refuse(w, r, nil, err)
	case upgrade:
		h.serve(w, r, j)
	default:
		h.validate(w, r, j)
	}
}

// prepare validates a request's token and parameters, and builds a Join from them.
func (h *Handler) prepare(r *http.Request, v1 bool) (*Join, error) {
	token, err := auth.FromRequest(r)
	if err != nil {
		return nil, err
	}
	claims, err := h.cfg.Verifier.Verify(token)
	if err != nil {
		return nil, err
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, badRequest("the query is malformed")
	}
	var req *livekit.JoinRequest
	single := v1 || q.Has("join_request")
	if single {
		req, err = decodeJoinRequest(q.Get("join_request"))
	} else {
		req, err = decodeQuery(q)
	}
	if err != nil {
		return nil, err
	}
	j, err := NewJoin(token, claims, req)
	if err != nil {
		return nil, err
	}
	j.SinglePC = single
	j.SetClient(r)
	return j, nil
}

// refuse responds with the status and message for err, and logs the cause. It does not log the URL, which may contain
// the token. j is nil if the request has not been parsed.
func (h *Handler) refuse(w http.ResponseWriter, r *http.Request, j *Join, err error) {
	code, text := Status(err)
	level := slog.LevelDebug
	if code == http.StatusInternalServerError {
		level = slog.LevelError
	}
	h.cfg.Log.Log(r.Context(), level, "join refused", "status", code, "err", err)
	traces.End(r.Context(), err)
	if h.cfg.Refused != nil && isUpgrade(r) {
		h.cfg.Refused(code)
	}
	if h.cfg.Denied != nil && isUpgrade(r) {
		d := NewDenial(r, h.cfg.Verifier.Verify, err)
		d.Join = cmp.Or(j, d.Join)
		h.cfg.Denied(d)
	}
	http.Error(w, text, code)
}

func (h *Handler) validate(w http.ResponseWriter, r *http.Request, j *Join) {
	if v, ok := h.cfg.Host.(Validator); ok {
		ctx, cancel := context.WithTimeout(r.Context(), joinTimeout)
		defer cancel()
		if err := v.Validate(ctx, j); err != nil {
			h.refuse(w, r, j, err)
			return
		}
	}
	_, _ = w.Write([]byte("success"))
}

// serve asks the host for the session, upgrades the request, and runs the session until it
// ends.
func (h *Handler) serve(w http.ResponseWriter, r *http.Request, j *Join) {
	start := h.cfg.Now()
	traces.Describe(r.Context(), "room", j.Room, "identity", j.Identity)
	unit := h.cfg.Faults.Unit(fault.Session, nil, "room", j.Room, "identity", j.Identity)
	session, err := h.join(r.Context(), unit, j)
	if err != nil {
		h.refuse(w, r, j, err)
		return
	}
	answered := h.firstAnswer(r.Context(), j, start)
	defer answered(nil)
	ws, err := h.accept(w, r)
	if err != nil {
		// The host has already created a session. Run it on a closed socket so that it cleans up.
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = run(ctx, unit, session, deadConn{})
		return
	}
	// The room writes responses from its own loop, which must not fail with this session.
	s := &socket{Socket: ws, now: h.cfg.Now}
	s.answered = func(m *livekit.SignalResponse) { _ = ws.unit.Do(func() { answered(m) }) }
	ws.heartbeat = func() proto.Message { return s.plainPong() }
	q := quirks.Of(j.Client, j.SinglePC)
	ws.noCloseFrame.Store(q.Has(quirks.IgnoresCloseFrame))
	if j.Reconnect && q.Has(quirks.FragileResume) {
		s.settledAt = h.cfg.Now().Add(quirks.ResumeSettleTime)
	}
	h.track(s)
	defer h.untrack(s)
	err = run(s.ctx, unit, session, s)
	switch {
	case err == nil:
		s.Finish(CloseSessionEnded, "session ended")
	case errors.Is(err, fault.ErrPanic):
		s.Finish(CloseInternal, "internal error")
	default:
		h.cfg.Log.Debug("signalling ended", "err", err)
		s.Finish(CloseInterrupted, "session interrupted")
	}
}

// firstAnswer returns a function to be called with every response to one client, and with nil when the session ends.
// That function passes the first join, reconnect or leave response to Config.Answered.
func (h *Handler) firstAnswer(ctx context.Context, j *Join, start time.Time) func(*livekit.SignalResponse) {
	var once sync.Once
	return func(m *livekit.SignalResponse) {
		switch m.GetMessage().(type) {
		case *livekit.SignalResponse_Join, *livekit.SignalResponse_Reconnect, *livekit.SignalResponse_Leave:
		default:
			if m != nil {
				return
			}
		}
		if m.GetJoin().GetParticipant().GetState() == livekit.ParticipantInfo_DISCONNECTED {
			return // it only precedes the LeaveRequest of a refusal
		}
		once.Do(func() {
			traces.End(ctx, nil) // the trace covers only the join, not the whole session
			if join := m.GetJoin(); join != nil && h.cfg.Joined != nil {
				h.cfg.Joined(j, join)
			}
			if leave := m.GetLeave(); leave != nil && h.cfg.Denied != nil {
				h.cfg.Denied(Denial{Route: j.Route, Claims: j.Claims, Join: j, Reason: leave.Reason.String()})
			}
			if observe, ok := ctx.Value(answerKey{}).(func(bool)); ok {
				observe(m != nil && m.GetLeave() == nil)
			}
			if h.cfg.Answered != nil {
				h.cfg.Answered(m, h.cfg.Now().Sub(start))
			}
		})
	}
}

// join calls Host.Join, and returns fault.ErrPanic if it panics.
func (h *Handler) join(ctx context.Context, unit *fault.Unit, j *Join) (s Session, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if failed := unit.Do(func() { s, err = h.cfg.Host.Join(ctx, j) }); failed != nil {
		return nil, failed
	}
	return s, err
}

// run calls Session.Run, and returns fault.ErrPanic if it panics.
func run(ctx context.Context, unit *fault.Unit, s Session, c Conn) (err error) {
	if failed := unit.Do(func() { err = s.Run(ctx, c) }); failed != nil {
		return failed
	}
	return err
}

// deadConn is the Conn of a request whose upgrade failed.
type deadConn struct{}

func (deadConn) Read(context.Context) (*livekit.SignalRequest, error) { return nil, ErrClosed }
func (deadConn) Write(*livekit.SignalResponse) error                  { return ErrClosed }
func (deadConn) Close(int, string)                                    {}
