// Package webapi is the HTTP plumbing of the meeting service. Its Router identifies the caller of each route, asks
// package rights, applies the rate limits and writes the audit log, so that a handler only has to act.
package webapi

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/signin"
	"maille/node/signal"
	"maille/relay/fault"
)

const (
	// HomePath is the service's home page. All of its routes except those of sign-in are below it.
	HomePath     = "/m/"
	MeetingsPath = HomePath + "api/meetings"
	// bodyLimit fits the IDs of a full waiting room, in bytes.
	bodyLimit = 16 << 10
	// editLimit replaces it for the route that ends in EditPath, and fits the corrections of a transcript of two hours.
	editLimit = 512 << 10
	EditPath  = "/edit"
	// listLimit replaces it for the listRoutes, and fits a list of a thousand participants.
	listLimit = 128 << 10
	// BallotPath ends the route that has its own rate limit.
	BallotPath = "/ballot"
	// ChunkPath ends the routes that transfer an attachment in chunks of at most ChunkLimit bytes. They have their own
	// rate limit.
	ChunkPath  = "/attachments/{item}"
	ChunkLimit = 1 << 20
)

var listRoutes = []string{
	"/groups/open", "/groups/plan", "/polls/{item}/open", "/polls/{item}/record", "/council/members",
	"/council/sitting",
}

// Node is what a Router needs from the node. The parts of the service cannot reach it, and declare their own needs.
type Node struct {
	Config  *config.Config
	Log     *slog.Logger
	Faults  *fault.Monitor
	Cluster *cluster.Cluster
	Raft    cluster.Log
	HTTP    *http.ServeMux
	// Verify checks a room's token, including revocations.
	Verify func(token string) (*auth.Claims, error)
}

// Router also holds what all parts of the service read. Its fields must be set before the node starts.
type Router struct {
	Directory *directory.Directory
	Decisions *decisions.Store
	Checker   credentials.Checker
	Limits    *Limits
	Metrics   *Metrics
	// User returns the user who is signed in, or nil.
	User func(*http.Request) *signin.User
	// CatchUp waits briefly until this node has applied the Raft leader's log, and reports whether it has.
	CatchUp func() bool
	// Fits reports whether the quotas allow a room.
	Fits func(room string) bool
	// AuditLog receives the hosts' actions.
	AuditLog func(api.Call)

	node      Node
	routes    []string
	freshness freshness
}

// NewRouter returns a Router whose exported fields are not set yet.
func NewRouter(n Node) *Router { return &Router{node: n} }

// Now returns the cluster's time.
func (rt *Router) Now() time.Time { return rt.node.Cluster.AgreedNow() }

// Handler returns the value to send as JSON, nil for an empty response, or Written.
type Handler func(*Call) (any, error)

// Written is the result of a handler that has sent the response itself.
var Written = new(byte)

var sameOrigin = http.NewCrossOriginProtection()

// Preflight answers the CORS preflight requests for a path.
func (rt *Router) Preflight(path string) { rt.node.HTTP.HandleFunc("OPTIONS "+path, allowBearer) }

// allowBearer lets a page use its pass or token on another node. Browsers refuse to combine "*" with cookies.
func allowBearer(w http.ResponseWriter, r *http.Request) {
	signal.SetOrigin(w.Header(), r)
	w.Header().Set("Access-Control-Allow-Origin", "*")
}

// Routes returns the registered patterns, sorted.
func (rt *Router) Routes() []string { return slices.Sorted(slices.Values(rt.routes)) }

// Handle registers a route. identify fills in Call.Caller, and may be nil. A route for which package rights has no rule
// refuses every request.
func (rt *Router) Handle(pattern string, identify func(*Call) error, h Handler) {
	rt.routes = append(rt.routes, pattern)
	who := rights.AudienceOf(pattern)
	rt.node.HTTP.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		var result any
		c, err := rt.read(w, r)
		if err == nil && identify != nil {
			err = identify(c)
		}
		if err == nil {
			err = Refusal(c.Allow(who, rt.Now()))
		}
		if err == nil {
			result, err = h(c)
		}
		rt.respond(w, pattern, result, err)
	})
}

func (rt *Router) read(w http.ResponseWriter, r *http.Request) (*Call, error) {
	if _, ok := Bearer(r); ok { // such a request may come from any site, so its cookies must not count
		allowBearer(w, r)
		r = r.Clone(r.Context())
		r.Header.Del("Cookie")
	} else if sameOrigin.Check(r) != nil {
		return nil, errCrossOrigin
	}
	limit := int64(bodyLimit)
	if strings.HasSuffix(r.Pattern, EditPath) {
		limit = editLimit
	} else if r.Method == http.MethodPost && strings.HasSuffix(r.Pattern, ChunkPath) {
		limit = ChunkLimit
	} else if slices.ContainsFunc(listRoutes, func(path string) bool { return strings.HasSuffix(r.Pattern, path) }) {
		limit = listLimit
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err != nil {
		return nil, Invalid("the body is incomplete, or longer than %d bytes", limit)
	}
	address := clientaddr.Of(r).Client(rt.node.Config.TrustsProxy)
	return &Call{W: w, R: r, Ctx: r.Context(), body: body, Address: address}, nil
}

func (rt *Router) respond(w http.ResponseWriter, pattern string, result any, err error) {
	switch {
	case err != nil:
		f := failureOf(err)
		if f == ErrNotFound {
			rt.Metrics.Count(EventUnknownLink)
		} else if f.Status >= http.StatusInternalServerError {
			rt.node.Log.Info("meeting request failed", "route", pattern, "err", err)
		}
		writeJSON(w, f.Status, map[string]string{"code": f.Code, "message": f.Message})
	case result == nil:
		w.WriteHeader(http.StatusNoContent)
	case result != Written:
		writeJSON(w, http.StatusOK, result)
	}
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has gone
}

// Meeting registers a route of one meeting, for callers with its link or a pass. The path is relative to the meeting's.
// rights/routes.go says who may call it.
func (rt *Router) Meeting(route string, h Handler) {
	method, path, _ := strings.Cut(route, " ")
	pattern := method + " " + rights.MeetingPath + path
	who, exclusion := rights.AudienceOf(pattern), rights.ExclusionOf(pattern)
	rt.Handle(pattern, rt.identifyInvitee, func(c *Call) (any, error) {
		if exclusion != "" && directory.Encrypted(c.Meeting.Id) {
			return nil, Excluded(exclusion)
		}
		c.Ctx = api.OnBehalfOf(c.Ctx, string(c.Pass.Attendee), c.Address)
		count := rt.Limits.Action
		switch {
		case path == ChunkPath && method != http.MethodDelete:
			count = rt.Limits.Chunk
		case who == rights.Invitees || method == http.MethodGet:
			return h(c)
		case strings.HasSuffix(path, BallotPath):
			count = rt.Limits.Ballot
		}
		if err := count(c); err != nil {
			return nil, err
		}
		result, err := h(c)
		if who >= rights.Moderators {
			rt.Audit(c, strings.TrimSpace(route), err)
		}
		return result, err
	})
}

// Audit logs a host's action. The server API calls that it causes have their own entries.
func (rt *Router) Audit(c *Call, action string, err error) {
	result := "ok"
	if err != nil {
		result = failureOf(err).Code
	}
	rt.AuditLog(api.Call{
		Method: strings.TrimSpace("Meeting " + action + " " + c.Setting), Room: c.Room, Participant: c.Target,
		Caller: string(c.Pass.Attendee), User: c.Pass.User, Key: c.Key, Address: c.Address, Result: result,
	})
}
