// Package console serves the web page on which operators inspect the cluster and its sessions, and drain nodes. Its
// data comes from the admin service as JSON, with the same field names as in maille status --json. The page's scripts
// and style sheets are in node/admin/page.
package console

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"html"
	"io"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/node/web/assets"
	adminpb "maille/proto/admin"
	sessionspb "maille/proto/sessions"
)

//go:embed console.html
var pageHTML string

const (
	// timeout limits one request. The admin service waits 2 s for an unresponsive node.
	timeout = 10 * time.Second
	// maxRooms limits the length of the room list. Other rooms can be found by searching for their name.
	maxRooms = 50
	// maxBody limits the body of a state-changing request, in bytes. The body contains only a node name.
	maxBody = 4 << 10
	// policy is the Content-Security-Policy. It allows no external resources, and forbids framing to prevent
	// clickjacking.
	policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; base-uri 'none'; " +
		"form-action 'none'; frame-ancestors 'none'"
)

// Admin is the part of the admin service that the console uses. It checks the caller's credential.
type Admin interface {
	Status(context.Context, *adminpb.StatusRequest) (*adminpb.StatusResponse, error)
	Trends(context.Context, *adminpb.TrendsRequest) (*adminpb.Trends, error)
	RoomShow(context.Context, *adminpb.RoomShowRequest) (*adminpb.RoomShowResponse, error)
	Explain(context.Context, *adminpb.ExplainRequest) (*adminpb.ExplainResponse, error)
	Drain(context.Context, *adminpb.DrainRequest) (*adminpb.DrainResponse, error)
	ListSessions(context.Context, *sessionspb.ListRequest) (*sessionspb.ListResponse, error)
	ShowSession(context.Context, *sessionspb.ShowRequest) (*sessionspb.ShowResponse, error)
	ListNetworks(context.Context, *sessionspb.NetworksRequest) (*sessionspb.NetworksResponse, error)
	Search(context.Context, *adminpb.SearchRequest) (*adminpb.SearchResponse, error)
	ShowUser(context.Context, *adminpb.UserRequest) (*adminpb.UserReport, error)
	Usage(context.Context, *adminpb.UsageRequest) (*adminpb.UsageResponse, error)
}

// Options tells the page about the node that serves it.
type Options struct {
	// MeetingPage is the URL of a meeting page for the console to link to; empty means no link.
	MeetingPage string
	// History and Meetings say whether the session history and the meeting service are on. The console hides the tabs of
	// a feature that is off.
	History, Meetings bool
}

// attributes returns the options as attributes of the page's root element.
func (o Options) attributes() string {
	var features []string
	if o.History {
		features = append(features, "history")
	}
	if o.Meetings {
		features = append(features, "meetings")
	}
	return `data-meeting="` + html.EscapeString(o.MeetingPage) + `" data-features="` + strings.Join(features, " ") + `"`
}

// Handler serves the page at / and its assets and data under /console/.
func Handler(admin Admin, o Options) http.Handler {
	page := assets.NewPage(strings.Replace(pageHTML, "<html ", "<html "+o.attributes()+" ", 1), "/console/")
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		withHashes := strings.Replace(policy, "script-src 'self'", "script-src 'self'"+page.ScriptHashes, 1)
		w.Header().Set("Content-Security-Policy", withHashes)
		page.ServeHTTP(w, r)
	})
	mux.Handle("GET /console/{$}", http.RedirectHandler("/", http.StatusFound))
	mux.Handle("GET /console/bundles/{name}", assets.Handler(nil))
	mux.HandleFunc("GET /console/status", func(w http.ResponseWriter, r *http.Request) {
		callAdmin(w, r, admin.Status, &adminpb.StatusRequest{
			FindRoom: r.FormValue("find"), MostRooms: maxRooms,
			Summary: r.FormValue("summary") != "", LinksOf: r.FormValue("links_of"),
		})
	})
	mux.HandleFunc("GET /console/trends", func(w http.ResponseWriter, r *http.Request) {
		callAdmin(w, r, admin.Trends, new(adminpb.TrendsRequest))
	})
	mux.HandleFunc("GET /console/room", func(w http.ResponseWriter, r *http.Request) {
		callAdmin(w, r, admin.RoomShow, &adminpb.RoomShowRequest{Room: r.FormValue("room")})
	})
	mux.HandleFunc("GET /console/explain", func(w http.ResponseWriter, r *http.Request) {
		callAdmin(w, r, admin.Explain, &adminpb.ExplainRequest{Room: r.FormValue("room"), Region: r.FormValue("region")})
	})
	mux.Handle("GET /console/sessions", historyQuery(admin.ListSessions))
	mux.Handle("GET /console/session", historyQuery(admin.ShowSession))
	mux.Handle("GET /console/networks", historyQuery(admin.ListNetworks))
	mux.Handle("GET /console/search", historyQuery(admin.Search))
	mux.Handle("GET /console/user", historyQuery(admin.ShowUser))
	mux.Handle("GET /console/usage", historyQuery(admin.Usage))
	mux.Handle("POST /console/drain", requireHeader(func(w http.ResponseWriter, r *http.Request) {
		req := new(adminpb.DrainRequest)
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
		if err == nil {
			err = protojson.Unmarshal(body, req)
		}
		if err != nil || req.Node == "" {
			refuse(w, http.StatusBadRequest, `the body must have the form {"node": "paris-1"}`)
			return
		}
		callAdmin(w, r, admin.Drain, req)
	}))
	return Guard(mux.ServeHTTP)
}

// callAdmin calls the admin service and writes its response, or {"error": ...}.
func callAdmin[Q, A proto.Message](w http.ResponseWriter, r *http.Request, call func(context.Context, Q) (A, error), req Q) {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	res, err := call(ctx, req)
	if err != nil {
		refuse(w, HTTPStatus(status.Code(err)), status.Convert(err).Message())
		return
	}
	b, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(res)
	if err != nil {
		refuse(w, http.StatusInternalServerError, err.Error())
		return
	}
	write(w, http.StatusOK, b)
}

func refuse(w http.ResponseWriter, code int, text string) {
	b, _ := json.Marshal(map[string]string{"error": text})
	write(w, code, b)
}

func write(w http.ResponseWriter, code int, b []byte) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = io.Copy(w, bytes.NewReader(b))
}

// HTTPStatus returns the HTTP status for an error of the admin service.
func HTTPStatus(c codes.Code) int {
	switch c {
	case codes.PermissionDenied, codes.Unauthenticated:
		return http.StatusForbidden
	case codes.NotFound:
		return http.StatusNotFound
	case codes.InvalidArgument:
		return http.StatusBadRequest
	case codes.FailedPrecondition:
		return http.StatusConflict
	case codes.Unavailable, codes.DeadlineExceeded:
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
