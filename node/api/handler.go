package api

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"mime"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/relay/fault"
)

const (
	// Prefix is the URL path prefix of the API.
	Prefix = "/twirp/"
	// MaxBody is the maximum request size in bytes. LiveKit's server has the same limit.
	MaxBody = 10 << 20
	// callTimeout is the default timeout, used when the caller does not set one. The slowest calls are those that wait
	// for a node that has just failed.
	callTimeout = 10 * time.Second
	// maxTimeout is the longest timeout that a caller may request.
	maxTimeout = time.Minute
	// maxCalls limits the number of concurrent calls. Each call can hold up to MaxBody bytes in memory.
	maxCalls = 64
)

// Config configures a Handler. Log must be set.
type Config struct {
	// Verify checks a token.
	Verify func(token string) (*auth.Claims, error)
	// Services holds the methods of each service, keyed by "Service/Method".
	Services []map[string]Method
	Log      *slog.Logger
	// Called is invoked after each call that can modify state. It may be nil.
	Called func(Call)
	Faults *fault.Monitor
	Scopes config.Scopes
}

// Handler serves the API under Prefix.
type Handler struct {
	cfg       Config
	methods   map[string]Method
	calls     chan struct{} // semaphore for calls in progress
	longCalls chan struct{} // semaphore for calls that wait for a phone to be answered
}

func New(cfg Config) *Handler {
	h := &Handler{cfg: cfg, methods: make(map[string]Method), calls: make(chan struct{}, maxCalls), longCalls: make(chan struct{}, maxCalls)}
	for _, s := range cfg.Services {
		maps.Copy(h.methods, s)
	}
	return h
}

// ServeHTTP answers one call. It reads the body only after it has checked the token.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, Prefix+"livekit.")
	method, ok := h.methods[name]
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch {
	case !ok:
		writeError(w, badRoute, "no method at "+strconv.Quote(r.URL.Path))
		return
	case r.Method != http.MethodPost:
		writeError(w, badRoute, "call this method with POST, not "+strconv.Quote(r.Method))
		return
	case kind != "application/json" && kind != "application/protobuf":
		writeError(w, badRoute, "Content-Type must be application/json or application/protobuf, not "+strconv.Quote(kind))
		return
	}
	token, err := auth.FromRequest(r)
	var claims *auth.Claims
	if err == nil {
		claims, err = h.cfg.Verify(token)
	}
	if err != nil {
		writeStatus(w, status.Error(codes.Unauthenticated, err.Error()))
		return
	}
	if claims.Video == nil {
		claims.Video = new(auth.Grants)
	}
	running := h.calls
	if method.timeout > 0 {
		running = h.longCalls
	}
	select {
	case running <- struct{}{}:
		defer func() { <-running }()
	default:
		writeStatus(w, status.Errorf(codes.ResourceExhausted, "this node is already handling %d API calls; retry", maxCalls))
		return
	}
	ctx, cancel := context.WithTimeout(WithKey(r.Context(), claims.Key), timeout(r.Header, method.timeout))
	defer cancel()
	h.serve(ctx, w, r, name, h.withAudit(name, method, claims), claims.Video, kind == "application/json")
}

func timeout(h http.Header, methodTimeout time.Duration) time.Duration {
	ms, err := strconv.ParseUint(h.Get("X-Twirp-Timeout-Ms"), 10, 31)
	if err != nil || ms == 0 {
		return max(callTimeout, methodTimeout)
	}
	return min(time.Duration(ms)*time.Millisecond, max(maxTimeout, methodTimeout))
}

func (h *Handler) serve(ctx context.Context, w http.ResponseWriter, r *http.Request, name string, m Method, grants *auth.Grants, asJSON bool) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		writeError(w, tooLarge, "the request is larger than 10 MiB")
		return
	}
	request := m.request()
	if err == nil && asJSON {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, request)
	} else if err == nil {
		err = proto.Unmarshal(body, request)
	}
	if err != nil {
		writeError(w, malformed, "the request is not a valid "+string(request.ProtoReflect().Descriptor().Name())+": "+err.Error())
		return
	}
	if missing := m.missingGrant(grants, request); missing != "" {
		writeStatus(w, status.Error(codes.Unauthenticated, "the access token lacks the grant "+missing))
		return
	}
	answer, err := h.call(ctx, name, m, request)
	if err != nil {
		h.cfg.Log.Info("api call failed", "method", name, "err", err)
		writeStatus(w, err)
		return
	}
	var out []byte
	if asJSON {
		out, err = protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(answer)
		w.Header().Set("Content-Type", "application/json")
	} else {
		out, err = proto.Marshal(answer)
		w.Header().Set("Content-Type", "application/protobuf")
	}
	if err != nil {
		writeStatus(w, status.Error(codes.Internal, err.Error()))
		return
	}
	_, _ = w.Write(out)
}

// call runs a method. A panic in the method fails only this call.
func (h *Handler) call(ctx context.Context, name string, m Method, request proto.Message) (answer proto.Message, err error) {
	defer func() {
		if v := recover(); v != nil {
			h.cfg.Log.Error("panic in an api call", "method", name, "panic", v, "stack", string(debug.Stack()))
			err = status.Error(codes.Internal, "internal server error; see the server log for the cause")
		}
	}()
	return m.call(ctx, request)
}
