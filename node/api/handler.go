package api

import (
	"context"
	"log/slog"
	"maps"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/node/config"
	"maille/node/limits/intake"
	"maille/node/limits/sharing"
	"maille/proto/livekit"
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
)

// The sizes of a node's pools. No caller can use all of a pool; see sharesOf.
const (
	// requestLimit counts authorized requests in any state. Each can hold smallBodySize bytes in each direction.
	requestLimit = 4096
	// bufferLimit counts the bytes of larger requests and responses. The smallest share must fit MaxBody.
	bufferLimit = 256 << 20
	// callLimit counts the calls that are executing, which use CPU and memory on this and other nodes.
	callLimit = 128
	// longCallLimit counts the calls that wait for a participant or a phone. They are idle most of the time.
	longCallLimit = 512
	// queueTimeout is how long a call waits for a pool. It absorbs a backend's bursts, and leaves half of callTimeout.
	queueTimeout = 5 * time.Second
)

// Config configures a Handler. Log must be set.
type Config struct {
	// Verify checks a token.
	Verify func(token string) (*auth.Claims, error)
	// Services holds the methods of each service, keyed by "Service/Method".
	Services []map[string]Method
	Log      *slog.Logger
	// Called is invoked after each call that can modify state, and Refused after each call that was refused before its
	// method ran. Both may be nil.
	Called, Refused func(Call)
	Faults          *fault.Monitor
	// Node provides the scopes and the trusted proxies.
	Node config.Config
	// Fields receives the unimplemented fields of requests. If it is nil, the Handler creates its own.
	Fields *Fields
	// CheckAutoEgress validates the automatic recordings of a room or dispatch rule. It may be nil.
	CheckAutoEgress func(*livekit.RoomEgress) error
	// CheckRoom may refuse a call from the network because of a room that it names. It may be nil.
	CheckRoom func(method, room string) error
	// Router decides who answers each authorized call from the network, including calls of unknown methods. If it is nil,
	// this node does.
	Router Router
}

// Handler serves the API under Prefix.
type Handler struct {
	cfg     Config
	methods map[string]Method

	requests, buffers, calls, longCalls *pool
}

func New(cfg Config) *Handler {
	if cfg.Fields == nil {
		cfg.Fields = NewFields(cfg.Log)
	}
	h := &Handler{
		cfg: cfg, methods: maps.Clone(refusedMethods),
		requests: newPool(requestLimit, "open API requests"), buffers: newPool(bufferLimit, "bytes of API requests and responses"),
		calls: newPool(callLimit, "concurrent API calls"), longCalls: newPool(longCallLimit, "API calls that wait for an answer"),
	}
	for _, s := range cfg.Services {
		maps.Copy(h.methods, s)
	}
	return h
}

// Requests returns an empty request for each method, keyed by "Service/Method".
func (h *Handler) Requests() map[string]proto.Message {
	out := make(map[string]proto.Message)
	for name, m := range h.methods {
		out[name] = m.request()
	}
	return out
}

// ServeHTTP answers one call. A panic fails only that call.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The deadline also applies to a refused call, whose body net/http discards before it sends the response.
	setReadTimeout(w, smallBodyTimeout)
	name := strings.TrimPrefix(r.URL.Path, Prefix+"livekit.")
	method, ok := h.methods[name]
	contentType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if !ok && h.cfg.Router != nil && routable.MatchString(name) {
		method, ok = unknownMethod(noMethod(name, r.URL.Path)), true
	}
	switch {
	case !ok:
		writeError(w, noMethod(name, r.URL.Path))
		return
	case r.Method != http.MethodPost:
		writeError(w, refuse(badRoute, "call this method with POST, not %.300q", r.Method))
		return
	case contentType != jsonType && contentType != protobufType:
		writeError(w, refuse(badRoute, "Content-Type must be %s or %s, not %.300q", jsonType, protobufType, contentType))
		return
	}
	x := &exchange{Handler: h, w: w, r: r, method: method, contentType: contentType}
	x.report = Call{Method: name, Address: clientaddr.Of(r).Client(h.cfg.Node.TrustsProxy)}
	var err error
	if panicked := h.cfg.Faults.Unit(fault.APICall, nil, "method", name).Do(func() { err = x.serve() }); panicked != nil {
		err = panicked
	}
	if err == nil {
		return
	}
	if x.started {
		h.cfg.Log.Info("api call failed", "method", name, "err", messageOf(err))
	} else if h.cfg.Refused != nil {
		x.report.Result = codeOf(err).name
		if codeOf(err) != malformed { // a decoding error can quote a secret
			x.report.Reason = messageOf(err)
		}
		h.cfg.Refused(x.report)
	}
	writeError(w, err)
}

func noMethod(name, path string) error {
	if service, _, _ := strings.Cut(name, "/"); refusedServices[service] != "" {
		return refuse(twirpCodes[codes.Unimplemented], "%s", refusedServices[service])
	}
	return refuse(badRoute, "no method at %.300q", path)
}

// exchange is the state of one request.
type exchange struct {
	*Handler
	w           http.ResponseWriter
	r           *http.Request
	method      Method
	contentType string
	shares      []sharing.Share
	report      Call
	started     bool // the method was called
}

// serve writes the response unless it returns an error. It holds no call slot while it reads the request.
func (x *exchange) serve() error {
	claims, err := x.authorize()
	if err != nil {
		return err
	}
	x.shares = sharesOf(claims, x.cfg.Node.Current().Scopes)
	releaseRequest, err := x.requests.tryTake(x.shares, 1)
	if err != nil {
		return err
	}
	defer releaseRequest()
	intake.Identified(x.r)

	requested := requestedTimeout(x.r.Header)
	ctx := context.WithValue(WithKey(x.r.Context(), claims.Key), timeoutOfCaller{}, requested)
	ctx, cancel := context.WithTimeout(ctx, timeout(requested, x.method.timeout))
	defer cancel()
	body, releaseBody, err := x.readBody(ctx)
	if err != nil {
		return err
	}
	defer releaseBody()
	defer setWriteTimeout(x.w, smallBodyTimeout) // for an error, which the caller writes

	releaseSlot, err := x.takeSlot(ctx)
	if err != nil {
		return err
	}
	defer releaseSlot()
	request, err := x.admit(claims, body)
	if err != nil {
		return err
	}
	var response []byte
	if x.cfg.Router == nil {
		response, err = x.execute(ctx, request, body)
	} else {
		releaseSlot() // a slow server elsewhere must not delay the calls for this node's rooms
		response, err = x.route(ctx, claims, request, body)
	}
	if err != nil {
		return err
	}
	releaseBody()
	x.writeBody(response, releaseSlot)
	return nil
}

// authorize verifies the token, and refuses it if it cannot call the method with any request.
func (x *exchange) authorize() (*auth.Claims, error) {
	token, err := auth.FromRequest(x.r)
	var claims *auth.Claims
	if err == nil {
		claims, err = x.cfg.Verify(token)
	}
	if claims != nil { // a revoked token is authentic
		if claims.Video == nil {
			claims.Video = new(auth.Grants)
		}
		x.report.Key, x.report.Caller, x.report.Room = claims.Key, claims.Identity, claims.Video.Room
	}
	if err != nil {
		return nil, refuse(unauthenticated, "%v", err)
	}
	return claims, x.method.checkGrants(claims.Video, x.method.requestFor(claims.Video))
}

// takeSlot waits until the call may execute.
func (x *exchange) takeSlot(ctx context.Context) (release func(), err error) {
	if x.method.waits() {
		return x.waitFor(ctx, x.longCalls, 1)
	}
	return x.waitFor(ctx, x.calls, 1)
}

func (x *exchange) waitFor(ctx context.Context, p *pool, n int64) (release func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, queueTimeout)
	defer cancel()
	return p.take(ctx, x.shares, n)
}

// admit decodes and authorizes the request.
func (x *exchange) admit(claims *auth.Claims, body []byte) (proto.Message, error) {
	request := x.method.request()
	if err := decode(x.contentType, body, request); err != nil {
		return nil, err
	}
	named := describeRequest(request)
	x.report.Room, x.report.Participant, x.report.Recording = named.Room, named.Participant, named.Recording
	if err := x.method.checkGrants(claims.Video, request); err != nil {
		return nil, err
	}
	if err := checkScope(x.cfg.Node.Current().Scopes, claims.Key, x.report.Method, request); err != nil {
		return nil, err
	}
	if check := x.cfg.CheckRoom; check != nil {
		if err := eachRoom(request, func(room string) error { return check(x.report.Method, room) }); err != nil {
			return nil, err
		}
	}
	return request, nil
}

// execute calls the method, and returns the encoded response.
func (x *exchange) execute(ctx context.Context, request proto.Message, body []byte) ([]byte, error) {
	if x.contentType != jsonType {
		body = nil
	}
	if err := x.cfg.Fields.check(x.report.Method, request, body); err != nil {
		return nil, err
	}
	if err := checkAutoEgress(request, x.cfg.CheckAutoEgress); err != nil {
		return nil, err
	}
	x.started = true
	answer, err := x.callAndReport(ctx, request)
	if err != nil {
		return nil, err
	}
	response, err := encode(x.contentType, answer)
	if err != nil {
		return nil, refuse(internal, "%v", err)
	}
	return response, nil
}

// requestedTimeout returns 0 if the header is absent or invalid.
func requestedTimeout(h http.Header) time.Duration {
	ms, err := strconv.ParseUint(h.Get("X-Twirp-Timeout-Ms"), 10, 31)
	if err != nil {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

func timeout(requested, methodTimeout time.Duration) time.Duration {
	if requested == 0 {
		return max(callTimeout, methodTimeout)
	}
	return min(requested, max(maxTimeout, methodTimeout))
}
