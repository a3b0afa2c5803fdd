// Package webapi is the HTTP plumbing of the meeting service. Its Router identifies the caller of each route, asks
// package rights, applies the rate limits, only then reads the body, and writes the audit log, so that a handler only
// has to act.
package webapi

import (
	"encoding/json"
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
	"maille/node/limits/sharing"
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
)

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
	buffers   sharing.Pool
}

// NewRouter returns a Router whose exported fields are not set yet.
func NewRouter(n Node) *Router { return &Router{node: n, buffers: sharing.Pool{Size: bufferLimit}} }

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
// refuses every request, and one that costs.go does not list gets the strictest limits.
func (rt *Router) Handle(pattern string, identify func(*Call) error, h Handler) {
	rt.routes = append(rt.routes, pattern)
	who, cost := rights.AudienceOf(pattern), costOf(pattern)
	rt.node.HTTP.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		c := rt.newCall(w, r, cost)
		defer c.end()
		if err := rt.admit(c, who, identify); err != nil {
			c.skipBody(err)
			rt.respond(w, pattern, nil, err)
			return
		}
		result, err := h(c)
		if err != nil && failureOf(err).Status < http.StatusInternalServerError {
			c.refund()
		}
		rt.respond(w, pattern, result, err)
	})
}

func (rt *Router) newCall(w http.ResponseWriter, r *http.Request, cost cost) *Call {
	r = r.WithContext(r.Context()) // a copy, because net/http inspects the original's body
	r.Body = http.MaxBytesReader(w, r.Body, cost.bodyLimit)
	if _, ok := Bearer(r); ok { // such a request may come from any site, so its cookies must not count
		allowBearer(w, r)
		r.Header = r.Header.Clone()
		r.Header.Del("Cookie")
	}
	address := clientaddr.Of(r).Client(rt.node.Config.TrustsProxy)
	return &Call{W: w, R: r, Ctx: r.Context(), Address: address, cost: cost}
}

// admit takes the steps that precede every handler. Each costs more than the one before, so the order matters.
func (rt *Router) admit(c *Call, who rights.Audience, identify func(*Call) error) error {
	if _, hasBearer := Bearer(c.R); !hasBearer && sameOrigin.Check(c.R) != nil {
		return errCrossOrigin
	}
	if identify != nil {
		if err := identify(c); err != nil {
			return err
		}
	}
	if err := Refusal(c.Allow(who, rt.Now())); err != nil {
		return err
	}
	if err := rt.Limits.charge(c, c.cost.class); err != nil {
		return err
	}
	return rt.readBody(c)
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
		result, err := h(c)
		if who >= rights.Moderators && method != http.MethodGet {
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
