package hook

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

// world is a cluster whose nodes share records, and targets that they send to.
type world struct {
	t   *testing.T
	net *sim.Network
	log *slog.Logger

	mu    sync.Mutex // guards all below; tests read nodes without it, because only they add some
	nodes map[string]*node
	off   map[string]bool // nodes that reach no other
}

type node struct {
	*Sender
	store *shared.Store
	host  *sim.Host
	path  string
}

// inWorld runs f in a bubble.
func inWorld(t *testing.T, f func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, net: sim.New(1), nodes: make(map[string]*node), off: make(map[string]bool), log: slog.New(slog.DiscardHandler)}
		defer w.net.Close()
		defer func() {
			for name := range w.nodes {
				w.stop(name)
			}
		}()
		f(t, w)
	})
}

// others lists the nodes that a node reaches.
func (w *world) others(self string) (out []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name := range w.nodes {
		if name != self && !w.off[name] && !w.off[self] {
			out = append(out, name)
		}
	}
	return out
}

// start starts a node, again if it had stopped. After a second it reaches the others.
func (w *world) start(name string, urls ...string) *node {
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

func (w *world) node(name string) *node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.nodes[name]
}

func (w *world) cut(name string) {
	w.mu.Lock()
	w.off[name] = true
	w.mu.Unlock()
}

func (w *world) connect(name string) {
	w.mu.Lock()
	delete(w.off, name)
	w.mu.Unlock()
	for _, peer := range w.others(name) {
		w.nodes[peer].store.LinkUp(name)
		w.nodes[name].store.LinkUp(peer)
	}
}

// stop ends a node, which has no time to tell the others anything.
func (w *world) stop(name string) {
	w.cut(name)
	if n := w.nodes[name]; n.Sender != nil {
		n.Close()
		if err := n.store.Close(); err != nil {
			w.t.Error(err)
		}
		n.Sender = nil
	}
}

// event is one that a room reports.
func event(room, id string) *livekit.WebhookEvent {
	return &livekit.WebhookEvent{Event: "track_published", Id: id, Room: &livekit.Room{Name: room}, CreatedAt: 1_800_000_000}
}

// silence is an answer that does not come.
const silence = 0

// backend is a target. It answers with what answer returns, and notes the events that it accepted.
type backend struct {
	t       *testing.T
	url     string
	answer  func(room, id string) int
	mu      sync.Mutex // guards all below
	took    []string   // "room id"
	from    []string   // the address of the node
	keys    []string   // that signed them
	tries   int
	running int
	most    int
}

func (w *world) backend(name string, answer func(room, id string) int) *backend {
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
	b.most = max(b.most, b.running)
	b.mu.Unlock()
	code := http.StatusOK
	if b.answer != nil {
		code = b.answer(e.GetRoom().GetName(), e.Id)
	}
	if code == silence {
		<-r.Context().Done()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
	if code == silence {
		return
	}
	if code == http.StatusOK {
		from, _, _ := net.SplitHostPort(r.RemoteAddr)
		b.took, b.from, b.keys = append(b.took, e.GetRoom().GetName()+" "+e.Id), append(b.from, from), append(b.keys, claims.Key)
	}
	w.Header().Set("Location", "/elsewhere")
	w.WriteHeader(code)
}

func (b *backend) events() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.took)
}

// requests returns how many requests came.
func (b *backend) requests() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.tries
}

// parallel returns how many requests there were at the same time.
func (b *backend) parallel() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.most
}

// senders returns the addresses of the nodes that delivered the events.
func (b *backend) senders() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.from)
}
