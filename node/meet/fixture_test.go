package meet

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/mesh"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/blob"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/files"
	"maille/node/meet/admission"
	"maille/node/meet/recordings"
	"maille/node/meet/signin"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/node/store/storetest"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is the service on a fake cluster of one node, whose rooms are empty. The cookie "user" stands in for a
// session, and every user except "visitor" is a colleague who can create meetings.
type fixture struct {
	*Service
	t       *testing.T
	base    string
	call    api.Invoker // the server API
	verify  func(token string) (*auth.Claims, error)
	network *clustertest.Network
}

func run(t *testing.T, change func(*config.Config), test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := config.Default()
		cfg.DataDir, cfg.Meetings.Enabled = t.TempDir(), true
		change(&cfg)
		network := storetest.Network(t)
		f := start(t, network.Add("a"), cfg)
		f.network = network
		defer f.stop()
		test(t, f)
	})
}

func start(t *testing.T, node *clustertest.Node, cfg config.Config) *fixture {
	f := &fixture{t: t, base: webapi.MeetingsPath}
	f.call = func(context.Context, string, proto.Message) (proto.Message, error) { return nil, nil }
	d := feature.Deps{
		Config: cfg, Log: slog.New(slog.DiscardHandler), Net: mesh.OS, Faults: node.Faults, Cluster: node.Cluster, Raft: node,
		Store: storetest.Open(t, node, cfg.DataDir), Events: new(feature.Events), HTTP: http.NewServeMux(),
		Keys: &auth.Verifier{Keys: map[string]string{"key": "secret"}},
		Call: func(ctx context.Context, method string, q proto.Message) (proto.Message, error) {
			return f.call(ctx, method, q)
		},
		Verify:   func(token string) (*auth.Claims, error) { return f.verify(token) },
		Problems: func(func() []*adminpb.Problem) {}, Metrics: func(...prometheus.Collector) {},
	}
	blobs := blob.New(d, nil)
	stored, err := files.New(d, blobs)
	if err != nil {
		t.Fatal(err)
	}
	s := New(d, Options{
		CatchUp: func(context.Context) bool { return true }, AutoCreates: func(string) bool { return true }, Audit: func(api.Call) {}, Files: stored,
		Recordings:  func(*livekit.ListEgressRequest) *livekit.ListEgressResponse { return nil },
		CheckPauses: func(func(string) bool) []string { return nil },
		Blobs:       blobs, Roster: func(string) []*livekit.ParticipantInfo { return nil },
	})
	s.api.User = func(r *http.Request) *signin.User {
		if cookie, err := r.Cookie("user"); err == nil {
			name := cookie.Value
			address, staff := name+"@example.org", name != "visitor"
			return &signin.User{ID: "id-" + name, Name: name, Email: address, Address: address, MayCreate: staff, Colleague: staff, SignedIn: time.Now()}
		}
		return nil
	}
	node.Start()
	synctest.Wait() // for the store to follow Raft
	f.Service = s
	return f
}

// entries counts the entries of a table.
func (f *fixture) entries(prefix string) int {
	usage := f.deps.Store.Usage()
	return usage[slices.IndexFunc(usage, func(u store.Usage) bool { return u.Prefix == prefix })].Entries
}

func (f *fixture) stop() { _, _, _ = f.Close(), f.opts.Files.Close(), f.deps.Store.Close() }

func withProvider(cfg *config.Config) { cfg.Meetings.OIDC.Issuer = "https://id.example.org" }

type reply struct {
	meetingView
	Code, Token, Identity string
	Reason, Message       string
	Recording             bool
	Interrupted           string `json:"interrupted_recording"`
	NoHost                bool   `json:"no_host"`
	Waiting, Removed      []admission.Visitor
	Meetings              []meetingView
	Messages              []*meetpb.ChatMessage
	Ignored               []string `json:"ignored_fields"`
	Visits                []*meetpb.Visit
	Shares                []recordings.ShareView
	Items                 []recordings.Item
	cookies               []*http.Cookie
}

// expect sends a request below f.base with cookies or a bearer credential, and checks its error code.
func (f *fixture) expect(code, credential, request, body string) (out reply) {
	f.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequest(method, "https://meet.example.org"+f.base+path, strings.NewReader(body)), httptest.NewRecorder()
	if strings.HasPrefix(credential, "Bearer ") {
		r.Header.Set("Authorization", credential)
	} else {
		r.Header.Set("Cookie", credential)
	}
	f.deps.HTTP.ServeHTTP(w, r)
	if err := json.Unmarshal(w.Body.Bytes(), &out); err != nil && w.Code != http.StatusNoContent || out.Code != code {
		f.t.Fatalf("%s as %.20s: %d %s, want the error %q", request, credential, w.Code, w.Body, code)
	}
	out.cookies = w.Result().Cookies()
	return out
}
