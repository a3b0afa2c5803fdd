package webhook

import (
	"crypto/sha256"
	"encoding/base64"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const secret = "a-secret-of-at-least-32-characters"

var keys = map[string]string{"APIa": secret, "APIb": "another-" + secret}

// testCluster is a set of nodes that share records, plus the targets that they send to.
type testCluster struct {
	t   *testing.T
	net *sim.Network
	log *slog.Logger

	mu          sync.Mutex // guards the fields below; the test goroutine, the only writer, reads nodes without it
	nodes       map[string]*node
	partitioned map[string]bool // partitioned nodes
}

type node struct {
	*Sender
	store *shared.Store
	host  *sim.Host
	path  string
}

// inCluster runs f in a synctest bubble.
func inCluster(t *testing.T, f func(t *testing.T, w *testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		w := &testCluster{t: t, net: sim.New(1), nodes: make(map[string]*node), partitioned: make(map[string]bool), log: slog.New(slog.DiscardHandler)}
		defer w.net.Close()
		defer func() {
			for name := range w.nodes {
				w.stop(name)
			}
		}()
		f(t, w)
	})
}

// others returns the nodes that self can reach.
func (w *testCluster) others(self string) (out []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.nodes {
		if name != self && !w.partitioned[name] && !w.partitioned[self] {
			out = append(out, name)
		}
	}
	return out
}

// start starts or restarts a node. The node connects to the others after one second.
func (w *testCluster) start(name string, urls ...string) *node {
	w.t.Helper()
	w.cut(name)
	n := w.nodes[name]
	if n == nil {
		n = &node{path: filepath.Join(w.t.TempDir(), "shared.db"), host: w.net.Host(name, "", "10.0.0."+string(rune('1'+len(w.nodes))))}
	}
	var err error
	n.store, err = shared.Open(shared.Config{
		Self: name, Path: n.path, Now: time.Now, Log: w.log, Peers: func() []string { return w.others(name) },
		Send: func(peer string, msg []byte) error {
			if slices.Contains(w.others(name), peer) {
				w.node(peer).store.Receive(name, msg)
			}
			return nil
		},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	n.Sender = New(Config{
		Node: name, URLs: urls, Events: []string{"track_published"}, Key: "APIa", Keys: &auth.Verifier{Keys: keys},
		Shared: n.store, Nodes: func() []string { return w.others(name) }, Dial: n.host.DialContext, Now: time.Now,
		Rand: func() float64 { return 0.5 }, Log: w.log,
	})
	w.mu.Lock()
	w.nodes[name] = n
	w.mu.Unlock()
	time.Sleep(time.Second)
	w.connect(name)
	return n
}

func (w *testCluster) node(name string) *node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

func (w *testCluster) cut(name string) {
	w.mu.Lock()
	w.partitioned[name] = true
	w.mu.Unlock()
}

func (w *testCluster) connect(name string) {
	w.mu.Lock()
	delete(w.partitioned, name)
	w.mu.Unlock()
	for _, peer := range w.others(name) {
		w.nodes[peer].store.LinkUp(name)
		w.nodes[name].store.LinkUp(peer)
	}
}

// stop stops a node without giving it a chance to notify the others.
func (w *testCluster) stop(name string) {
	w.cut(name)
	if n := w.nodes[name]; n.Sender != nil {
		n.Close()
		if err := n.store.Close(); err != nil {
			w.t.Error(err)
		}
		n.Sender = nil
	}
}

// event returns a track_published event for a room.
func event(room, id string) *livekit.WebhookEvent {
	return &livekit.WebhookEvent{Event: "track_published", Id: id, Room: &livekit.Room{Name: room}, CreatedAt: 1_800_000_000}
}

// noResponse is a pseudo status code that makes the backend hang without responding.
const noResponse = 0

// backend is a webhook target. It responds with the status that answer returns, and records the events that it
// accepted.
type backend struct {
	t         *testing.T
	url       string
	answer    func(room, id string) int
	mu        sync.Mutex // guards the fields below
	delivered []string   // "room id"
	from      []string   // the sending node's address
	keys      []string   // the API key that signed each event
	tries     int
	running   int
	peak      int
}

func (w *testCluster) backend(name string, answer func(room, id string) int) *backend {
	w.t.Helper()
	b := &backend{t: w.t, url: "http://" + name + ":80/hook", answer: answer}
	host := w.net.Host(name, "", "10.1.0."+string(rune('1'+len(name))))
	ln, err := host.Listen("tcp", ":80")
	if err != nil {
		w.t.Fatal(err)
	}
	s := &httptest.Server{Listener: ln, Config: &http.Server{Handler: b}}
	s.Start()
	w.t.Cleanup(s.Close)
	return b
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	sum := sha256.Sum256(body)
	claims, verr := (&auth.Verifier{Keys: keys}).Verify(r.Header.Get("Authorization"))
	e := new(livekit.WebhookEvent)
	if err != nil || verr != nil || claims.SHA256 != base64.StdEncoding.EncodeToString(sum[:]) || protojson.Unmarshal(body, e) != nil {
		b.t.Errorf("%q signed with %v: %v, %v", body, claims, err, verr)
	}
	b.mu.Lock()
	b.tries++
	b.running++
	b.peak = max(b.peak, b.running)
	b.mu.Unlock()
	code := http.StatusOK
	if b.answer != nil {
		code = b.answer(e.GetRoom().GetName(), e.Id)
	}
	if code == noResponse {
		<-r.Context().Done()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	if code == noResponse {
		return
	}
	if code == http.StatusOK {
		from, _, _ := net.SplitHostPort(r.RemoteAddr)
		b.delivered, b.from, b.keys = append(b.delivered, e.GetRoom().GetName()+" "+e.Id), append(b.from, from), append(b.keys, claims.Key)
	}
	w.Header().Set("Location", "/elsewhere")
	w.WriteHeader(code)
}

func (b *backend) events() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.delivered)
}

// requests returns the number of requests received.
func (b *backend) requests() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.tries
}

// parallel returns the peak number of concurrent requests.
func (b *backend) parallel() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.peak
}

// senders returns the addresses of the nodes that delivered the events.
func (b *backend) senders() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.from)
}
