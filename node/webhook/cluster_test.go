package webhook

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/node/auth"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/store/journal"
	"maille/node/util/rendezvous"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) {
	fasttest.UseMemory()
	goleak.VerifyTestMain(m)
}

const secret = "a-secret-of-at-least-32-characters"

var keys = map[string]string{"APIa": secret, "APIb": "another-" + secret, "APIc": "a-third-" + secret}

// testCluster is a fake cluster of outboxes, plus a simulated network to their targets.
type testCluster struct {
	*clustertest.Network
	t     *testing.T
	net   *sim.Network
	nodes map[string]*node // including those that are stopped
	// All nodes share keys, whose API keys are in ring.
	keys *auth.Verifier
	ring map[string]auth.APIKey
	// configure changes the dependencies of the nodes that are launched afterwards.
	configure func(*feature.Deps)
}

type node struct {
	*Service // nil while the node is stopped
	host     *sim.Host
	dir      string
	urls     []string
	problems func() []*adminpb.Problem
	last     *outbox // outlives the Service
}

// inCluster runs f in a synctest bubble.
func inCluster(t *testing.T, f func(t *testing.T, w *testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		w := &testCluster{Network: clustertest.New(t), t: t, net: sim.New(1), nodes: make(map[string]*node)}
		w.keys, w.ring, w.configure = &auth.Verifier{Keys: keys}, auth.Valids(keys), func(*feature.Deps) {}
		defer w.net.Close()
		defer func() {
			for name := range w.nodes {
				w.crash(name)
			}
		}()
		f(t, w)
	})
}

// launch starts or restarts a node.
func (w *testCluster) launch(name string, urls ...string) *node {
	w.t.Helper()
	n := w.nodes[name]
	if n == nil {
		n = &node{dir: w.t.TempDir(), host: w.net.Host(name, "", fmt.Sprint("10.0.0.", 1+len(w.nodes)))}
		w.nodes[name] = n
	}
	member := w.Add(name)
	d := feature.Deps{
		Config: config.Config{DataDir: n.dir, Keys: keys, Webhook: config.Webhook{URLs: urls, Events: []string{"track_published"}}},
		Log:    slog.New(slog.DiscardHandler), Net: n.host, Cluster: member.Cluster, Raft: member, Events: new(feature.Events),
		Keys: w.keys, Problems: func(source func() []*adminpb.Problem) { n.problems = source }, Metrics: func(...prometheus.Collector) {},
	}
	n.problems = func() []*adminpb.Problem { return nil }
	w.configure(&d)
	s, err := New(d)
	if err != nil {
		w.t.Fatal(err)
	}
	s.random = func() float64 { return 0.5 }
	n.Service, n.urls, n.last = s, urls, s.outbox
	member.Start()
	s.Start()
	return n
}

// start launches a node and waits for it to settle.
func (w *testCluster) start(name string, urls ...string) *node {
	w.t.Helper()
	n := w.launch(name, urls...)
	time.Sleep(moveHold + 100*time.Millisecond)
	return n
}

// startRanked starts count nodes and returns their names, ordered by their rank for the given room.
func (w *testCluster) startRanked(room string, count int, urls ...string) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint("node", i))
		w.launch(names[i], urls...)
	}
	time.Sleep(2 * moveHold)
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Compare(score(rendezvous.Hash(room), rendezvous.Hash(b)), score(rendezvous.Hash(room), rendezvous.Hash(a)))
	})
	return names
}

// stop shuts a node down cleanly.
func (w *testCluster) stop(name string) {
	if n := w.nodes[name]; n.Service != nil {
		if err := n.Close(); err != nil {
			w.t.Error(err)
		}
		n.Service = nil
	}
	w.Stop(name)
}

// crash stops a node immediately, without notifying its peers.
func (w *testCluster) crash(name string) {
	if n := w.nodes[name]; n.Service != nil {
		synctest.Wait()
		n.update(func(time.Time) { n.state = closed })
		w.Stop(name)
		n.cancel()
		close(n.closing)
		n.intake.Wait()
		n.wg.Wait()
		n.client.CloseIdleConnections()
		n.restricted.CloseIdleConnections()
		if err := n.journal.Close(); err != nil {
			w.t.Error(err)
		}
		n.Service = nil
	}
}

// isolate cuts a node off from all other nodes, and rejoin undoes that.
func (w *testCluster) isolate(name string) {
	for other := range w.nodes {
		w.Cut(name, other)
	}
}

func (w *testCluster) rejoin(name string) {
	for other := range w.nodes {
		w.Heal(name, other)
	}
}

// holders returns how many running nodes hold any event.
func (w *testCluster) holders() (count int) {
	for _, n := range w.nodes {
		if n.Service != nil {
			n.update(func(time.Time) { count += min(len(n.outbox.byKey), 1) })
		}
	}
	return count
}

// expectEmpty stops all nodes, and checks that nothing is left in their memory or on their disks.
func (w *testCluster) expectEmpty() {
	w.t.Helper()
	for name, n := range w.nodes {
		if n.Service != nil {
			o := n.outbox
			w.crash(name)
			if len(o.byKey)+len(o.queues)+len(o.markers)+o.waiting+o.held.bytes > 0 {
				w.t.Errorf("%s has %d events in %d queues and %d markers; %d wait", name, len(o.byKey), len(o.queues), len(o.markers), o.waiting)
			}
		}
		records := 0
		j, err := journal.Open(filepath.Join(n.dir, fileName), []string{fileFormat}, func(string, []byte) error { records++; return nil })
		if err != nil || j.Close() != nil || records > 0 {
			w.t.Errorf("%s has %d records: %v", name, records, err)
		}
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
	verify    func(key string) int // replaces answer if set
	mu        sync.Mutex           // guards the fields below
	delivered []string             // "room id"
	from      []string             // the sending node's address
	keys      []string             // the API key that signed each event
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

// downBackend returns a backend that responds with 502 until up is set.
func (w *testCluster) downBackend() (b *backend, up *atomic.Bool) {
	up = new(atomic.Bool)
	return w.backend("meet", func(string, string) int {
		if up.Load() {
			return http.StatusOK
		}
		return http.StatusBadGateway
	}), up
}

// expect checks that the backend has accepted the events EV_1 to EV_<count> of room standup, once each and in order.
func (b *backend) expect(count int) {
	b.t.Helper()
	var want []string
	for i := range count {
		want = append(want, fmt.Sprint("standup EV_", i+1))
	}
	if got := b.events(); !slices.Equal(got, want) {
		b.t.Errorf("the backend accepted %q, want EV_1 to EV_%d", got, count)
	}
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
	if b.verify != nil {
		code = b.verify(claims.Key)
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
