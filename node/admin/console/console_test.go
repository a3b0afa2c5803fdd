package console

import (
	"context"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
	sessionspb "maille/proto/sessions"
)

// fakeAdmin is the admin service of a cluster with a node named paris.
type fakeAdmin struct {
	meshrpc.UnimplementedAdminServer
	drained []string
}

func (*fakeAdmin) Status(_ context.Context, req *adminpb.StatusRequest) (*adminpb.StatusResponse, error) {
	if req.Summary {
		return &adminpb.StatusResponse{Links: []*adminpb.LinkStatus{{Node: req.LinksOf}}}, nil
	}
	return &adminpb.StatusResponse{Self: "paris", RestartRisk: "lyon is missing"}, nil
}

func (*fakeAdmin) Trends(context.Context, *adminpb.TrendsRequest) (*adminpb.Trends, error) {
	return &adminpb.Trends{Samples: []*adminpb.TrendSample{{TimeMs: 9}}}, nil
}

func (*fakeAdmin) RoomShow(_ context.Context, req *adminpb.RoomShowRequest) (*adminpb.RoomShowResponse, error) {
	if req.Room != "a&b=c" {
		return nil, status.Errorf(codes.NotFound, "no room named %q", req.Room)
	}
	return &adminpb.RoomShowResponse{Room: &adminpb.RoomStatus{Name: req.Room}}, nil
}

func (*fakeAdmin) Explain(_ context.Context, req *adminpb.ExplainRequest) (*adminpb.ExplainResponse, error) {
	return &adminpb.ExplainResponse{Nodes: []*adminpb.NodeCost{{Node: req.Room + " " + req.Region}}}, nil
}

func (f *fakeAdmin) Drain(_ context.Context, req *adminpb.DrainRequest) (*adminpb.DrainResponse, error) {
	f.drained = append(f.drained, req.Node)
	return &adminpb.DrainResponse{Node: req.Node}, nil
}

func (*fakeAdmin) ListSessions(_ context.Context, req *sessionspb.ListRequest) (*sessionspb.ListResponse, error) {
	return &sessionspb.ListResponse{Sessions: []*sessionspb.Session{{StartMs: req.SinceMs}}}, nil
}

func ask(h http.Handler, method, target, body string, headers ...string) (code int, text string) {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, strings.ReplaceAll(w.Body.String(), `":"`, `": "`) // protojson randomises its whitespace
}

func TestData(t *testing.T) {
	h := Handler(&fakeAdmin{}, Options{})
	for _, tt := range []struct {
		path string
		code int
		want string
	}{
		{"/", 200, "<title>maille</title>"},
		{"/console/nothing.js", 404, ""},
		{"/nothing", 404, ""},
		{"/console/status", 200, `"restart_risk": "lyon is missing"`},
		{"/console/status?summary=1&links_of=lyon", 200, `"node": "lyon"`},
		{"/console/room?room=a%26b%3Dc", 200, `"name": "a&b=c"`},
		{"/console/trends", 200, `"time_ms": "9"`},
		{"/console/room?room=other", 404, `{"error": "no room named \"other\""}`},
		{"/console/explain?room=standup&region=lyon", 200, `"node": "standup lyon"`},
		{`/console/sessions?q={"since_ms":7}`, 200, `"start_ms": "7"`},
		{`/console/networks?q={"since_ms":"soon"}`, 400, "invalid query"},
		{"/console/session?q=" + strings.Repeat("x", maxQuery), 414, "too long"},
		{"/console/drain", 405, ""},
	} {
		code, text := ask(h, http.MethodGet, "http://127.0.0.1:6789"+tt.path, "")
		if code != tt.code || !strings.Contains(text, tt.want) {
			t.Errorf("%s: %d %s", tt.path, code, text)
		}
	}
}

// A page from another site can neither read nor change anything, even if its domain resolves to this machine.
func TestOtherPagesAreRefused(t *testing.T) {
	admin := &fakeAdmin{}
	h := Handler(admin, Options{})
	for host, want := range map[string]int{
		"127.0.0.1:6789": 200, "localhost:6789": 200, "LOCALHOST": 200, "[::1]:6789": 200, "[::1]": 200, "192.0.2.7": 200,
		"evil.example:6789": 421, "localhost.evil.example": 421, "127.0.0.1.evil.example:6789": 421, "": 421,
	} {
		r := httptest.NewRequest(http.MethodGet, "/console/status", nil)
		r.Host = host
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("host %q: %d, want %d", host, w.Code, want)
		}
		w = httptest.NewRecorder()
		r.Header.Set(Header, "1")
		if Guard(func(http.ResponseWriter, *http.Request) {}).ServeHTTP(w, r); w.Code != want {
			t.Errorf("guarded, host %q: %d, want %d", host, w.Code, want)
		}
	}
	const drain, body = "http://127.0.0.1:6789/console/drain", `{"node": "paris"}`
	for _, tt := range []struct {
		name    string
		body    string
		headers []string
		want    int
	}{
		{"a form", body, []string{"Origin", "http://evil.example"}, 403},
		{"a form without origin", body, nil, 403},
		{"another origin that has the header", body, []string{"Origin", "http://127.0.0.1:7880", Header, "1"}, 403},
		{"another site that has the header", body, []string{"Sec-Fetch-Site", "cross-site", Header, "1"}, 403},
		{"nothing to drain", `{}`, []string{Header, "1"}, 400},
		{"too much", strings.Repeat(" ", maxBody) + body, []string{Header, "1"}, 400},
	} {
		code, text := ask(h, http.MethodPost, drain, tt.body, tt.headers...)
		if code != tt.want || len(admin.drained) != 0 {
			t.Errorf("%s: %d %s, drained %v", tt.name, code, text, admin.drained)
		}
	}
	code, _ := ask(h, http.MethodPost, drain, body,
		"Origin", "http://127.0.0.1:6789", "Sec-Fetch-Site", "same-origin", Header, "1")
	if code != 200 || len(admin.drained) != 1 {
		t.Errorf("the console itself: %d, drained %v", code, admin.drained)
	}
}

// Room and participant names are user input, so the page must never parse text as HTML. It must also work without
// internet access.
func TestPageAvoidsHTMLInjectionAndExternalResources(t *testing.T) {
	bad := regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval\(|https?://[^w]|style=|\son\w+=`)
	if found := bad.FindString(pageHTML); found != "" {
		t.Errorf("console.html has %s", found)
	}
	err := filepath.WalkDir("../page", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "test" {
			return fs.SkipDir
		}
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		if found := bad.Find(b); found != nil {
			t.Errorf("%s has %s", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// The meeting page of maille dev links to the console from another port.
func TestLinkFromAnotherPage(t *testing.T) {
	code, text := ask(Handler(&fakeAdmin{}, Options{}), http.MethodGet, "http://127.0.0.1:6789/", "",
		"Sec-Fetch-Site", "same-site", "Sec-Fetch-Mode", "navigate")
	if code != 200 {
		t.Errorf("%d %s", code, text)
	}
}

func TestPageNamesTheFeaturesThatAreOn(t *testing.T) {
	for want, o := range map[string]Options{"": {}, "history": {History: true}, "history meetings": {History: true, Meetings: true}} {
		if _, text := ask(Handler(&fakeAdmin{}, o), http.MethodGet, "http://127.0.0.1:6789/", ""); !strings.Contains(text, `data-features="`+want+`"`) {
			t.Errorf("%+v: %.200s", o, text)
		}
	}
}
