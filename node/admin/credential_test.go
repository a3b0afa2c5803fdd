package admin

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/audit"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
	"maille/relay/fault"
)

const nodeUID = 7880

func ownedBy(uid uint32, err error) func(net.Conn) (uint32, error) {
	return func(net.Conn) (uint32, error) { return uid, err }
}

func TestIdentify(t *testing.T) {
	c := newCredentials(config.Config{DataDir: t.TempDir()})
	if err := c.issueToken(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 6789}); err != nil {
		t.Fatal(err)
	}
	b, _ := os.ReadFile(c.file)
	token := strings.TrimSpace(string(b))
	if info, err := os.Stat(c.file); err != nil || info.Mode().Perm() != 0o600 || !TokenIsFor(token, "127.0.0.1:6789") {
		t.Fatalf("token file: %v, %v, %q", info, err, token)
	}
	for name, tt := range map[string]struct {
		node          int
		peer          uint32
		err           error
		dev           bool
		header, value string
		allowed       bool
	}{
		"root":                  {node: nodeUID, allowed: true},
		"the node's user":       {node: nodeUID, peer: nodeUID, allowed: true},
		"another user":          {node: nodeUID, peer: 1000},
		"another user, dev":     {node: nodeUID, peer: 1000, dev: true},
		"an unmapped user":      {node: overflowUID, peer: overflowUID},
		"a closed socket":       {err: errors.New("closed"), dev: true},
		"macOS":                 {err: errNoSocketOwners},
		"macOS, dev":            {err: errNoSocketOwners, dev: true, allowed: true},
		"the token":             {peer: 1000, header: "Authorization", value: "Bearer " + token, allowed: true},
		"a wrong token":         {peer: 1000, header: "Authorization", value: "Bearer x" + token},
		"root's reverse proxy":  {header: "X-Forwarded-For", value: "192.0.2.7"},
		"the node's S3 request": {node: nodeUID, peer: nodeUID, header: "Authorization", value: "AWS4-HMAC-SHA256 x"},
		"the node's WebSocket":  {node: nodeUID, peer: nodeUID, header: "Sec-WebSocket-Key", value: "x"},
	} {
		c.uid, c.dev, c.owner = tt.node, tt.dev, ownedBy(tt.peer, tt.err)
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		if tt.header != "" {
			r.Header.Set(tt.header, tt.value)
		}
		if who := c.identify(r); (who.refusal == nil) != tt.allowed {
			t.Errorf("%s: refusal is %v", name, who.refusal)
		}
	}
	c.revokeToken()
	if _, err := os.Stat(c.file); err == nil {
		t.Error("the token file outlives the node")
	}
}

// bareService returns a service without a cluster, so that every method that runs panics.
func bareService(t *testing.T, peer uint32) (*Service, *[]audit.Action) {
	logged := new([]audit.Action)
	s := &Service{credentials: newCredentials(config.Config{DataDir: t.TempDir()}), cfg: Config{
		Faults: fault.NewMonitor(slog.New(slog.DiscardHandler)),
		Audit:  func(a audit.Action) { *logged = append(*logged, a) },
	}}
	s.credentials.uid, s.credentials.owner = nodeUID, ownedBy(peer, nil)
	return s, logged
}

func TestOnlyStatusIsOpen(t *testing.T) {
	s, logged := bareService(t, 1000)
	ctx := context.WithValue(t.Context(), callerKey{}, s.credentials.identify(httptest.NewRequest(http.MethodGet, "/", nil)))
	methods := []string{"MethodOfTheFuture"}
	for _, m := range meshrpc.Admin_ServiceDesc.Methods {
		methods = append(methods, m.MethodName)
	}
	for _, method := range methods {
		report := &adminpb.StatusResponse{Rooms: []*adminpb.RoomStatus{{Name: "cabinet"}}, Nodes: []*adminpb.NodeStatus{{Settings: map[string]string{"keys": "12"}}}}
		*logged = nil
		_, err := s.call(ctx, method, nil, func() (any, error) { return report, nil })
		if method == "Status" {
			if err != nil || !report.Restricted || report.Rooms != nil || report.Nodes[0].Settings != nil || *logged != nil {
				t.Errorf("Status: %v, %v, logged %v", report, err, *logged)
			}
			continue
		}
		want := []audit.Action{{Method: method, Caller: "uid 1000", Result: "PermissionDenied", Refused: true}}
		if status.Code(err) != codes.PermissionDenied || !slices.Equal(*logged, want) {
			t.Errorf("%s: %v, logged %v", method, err, *logged)
		}
	}
}

func TestRoutes(t *testing.T) {
	for _, route := range []string{
		"GET /snapshot", "GET /settings", "GET /debug/pprof/profile", "GET /console/room", "GET /console/explain", "POST /console/drain",
		"GET /console/sessions?q={}", "GET /console/session?q={}", "GET /console/networks?q={}",
	} {
		method, path, _ := strings.Cut(route, " ")
		for name, tt := range map[string]struct {
			peer                uint32
			host, header, value string
			want                int
		}{
			"another user":   {1000, "localhost", "Accept", "*/*", http.StatusForbidden},
			"DNS rebinding":  {0, "page.test:6789", "Accept", "*/*", http.StatusMisdirectedRequest},
			"another site":   {0, "localhost", "Sec-Fetch-Site", "cross-site", http.StatusForbidden},
			"another port":   {0, "localhost", "Sec-Fetch-Site", "same-site", http.StatusForbidden},
			"an old browser": {0, "localhost", "Origin", "http://page.test", http.StatusForbidden},
		} {
			s, _ := bareService(t, tt.peer)
			r := httptest.NewRequest(method, "http://"+tt.host+path, strings.NewReader(`{"node": "paris"}`))
			r.Header.Set("Maille-Console", "1")
			r.Header.Set("Sec-Fetch-Mode", "navigate")
			r.Header.Set(tt.header, tt.value)
			w := httptest.NewRecorder()
			if s.operatorRoutes().ServeHTTP(w, r); w.Code != tt.want {
				t.Errorf("%s, %s: %d %s", route, name, w.Code, w.Body)
			}
		}
	}
}

func TestPanicFailsOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, logged := bareService(t, 0)
		get := func(path string) int {
			w := httptest.NewRecorder()
			s.operatorRoutes().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
			return w.Code
		}
		if codes := []int{get("/snapshot"), get("/console/status"), get("/")}; !slices.Equal(codes, []int{500, 500, 200}) {
			t.Errorf("statuses %v", codes)
		}
		if want := []audit.Action{{Method: "Snapshot", Caller: "uid 0", Result: "Internal"}}; !slices.Equal(*logged, want) {
			t.Errorf("logged %v", *logged)
		}
		failed := 0
		askAll(t.Context(), s, []string{"lyon", "paris"}, nil, func(_ string, _ *adminpb.KeysResponse, err error) {
			if errors.Is(err, fault.ErrPanic) {
				failed++
			}
		})
		if n := s.cfg.Faults.Counts()["api_call"]; failed != 2 || n != 4 {
			t.Errorf("%d queries failed, %d panics counted", failed, n)
		}
		d := NewDrain(config.Default(), nil, nil, s.cfg.Faults, nil)
		<-d.Start()
		synctest.Wait() // a panic is counted after the deferred call that ends the drain
		if err := d.Close(); err != nil || s.cfg.Faults.Counts()["service"] != 1 {
			t.Errorf("drain: %v, %v", err, s.cfg.Faults.Counts())
		}
	})
}

func TestMergeProblems(t *testing.T) {
	all, some := &adminpb.Problem{Text: "all"}, &adminpb.Problem{Text: "some"}
	var got []string
	for _, p := range mergeProblems(new(adminpb.StatusResponse), map[string][]*adminpb.Problem{"a": {all, some}, "b": {all, {Node: "b", Text: "own"}}, "c": {some, all}}) {
		got = append(got, p.Text)
	}
	if want := []string{"all", "some (reported by a, c)", "own"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
