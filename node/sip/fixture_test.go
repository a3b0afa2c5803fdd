package sip

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/sim"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/limits/rejection"
	"maille/node/room"
	"maille/node/store/storetest"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const phoneIP = "10.1.0.1"

var (
	withoutPorts = config.SIP{}
	withPorts    = config.SIP{Port: 5060, MediaPorts: "10000-10099", Language: "en", Trunks: config.SIPTrunks{{Name: "lab", Addresses: []string{phoneIP}}}}
)

// fixture runs Services on a clustertest.Network, with simulated sockets. Use it in a synctest bubble.
type fixture struct {
	t       *testing.T
	net     *clustertest.Network
	sockets *sim.Network
	nodes   int
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, net: storetest.Network(t), sockets: sim.New(1)}
	t.Cleanup(f.sockets.Close)
	return f
}

// testNode implements the methods of feature.Rooms that a Service uses. Package bench/integration tests calls in real rooms.
type testNode struct {
	*Service
	feature.Rooms
	t       *testing.T
	keys    *auth.Verifier
	handler http.Handler
	local   error // result of RequireLocal

	mu    sync.Mutex // guards the fields below
	rooms []string   // rooms that callers tried to join
	joins []join
	log   bytes.Buffer
	// panicOn makes the log panic on a message that contains it.
	panicOn string
}

// join holds the arguments of AddCaller.
type join struct {
	config *livekit.RoomConfiguration
	who    *room.Caller
}

// The API keys. Tests give scopes to the last two.
const operator, meet, element = "key", "meet", "element"

func (f *fixture) start(name string, c config.SIP, changes ...func(*feature.Deps)) *testNode {
	f.nodes++
	ip, node := fmt.Sprint("10.0.0.", f.nodes), f.net.Add(name)
	const secret = "a-secret-for-tests-of-32-bytes-or-more"
	n := &testNode{t: f.t, keys: &auth.Verifier{Keys: map[string]string{operator: secret, meet: secret, element: secret}}}
	log, entries := slog.New(slog.NewTextHandler(n, nil)), storetest.Open(f.t, node, f.t.TempDir())
	d := feature.Deps{
		Config: config.Config{SIP: c}, Log: log, Net: f.sockets.Host(name, "here", ip), Addresses: []netip.Addr{netip.MustParseAddr(ip)},
		Refused: new(rejection.Counts), Cluster: node.Cluster, Raft: node, Store: entries, Rooms: n, Events: new(feature.Events),
		Metrics: func(...prometheus.Collector) {},
		API: func(methods map[string]api.Method) {
			n.handler = api.New(api.Config{Verify: n.keys.Verify, Log: log, Services: []map[string]api.Method{methods}})
		},
	}
	for _, change := range changes {
		change(&d)
	}
	var err error
	n.Service, err = New(d)
	check(f.t, err)
	n.resolver = zone{}
	f.t.Cleanup(func() { check(f.t, errors.Join(n.Close(), entries.Close())) })
	node.Start()
	n.Start()
	return n
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n *testNode) call(method, body string) (int, map[string]any) {
	return n.callWith(&auth.Grants{SIPAdmin: true, SIPCall: true}, method, body)
}

// callWith calls the server API, and returns the HTTP status and the response.
func (n *testNode) callWith(g *auth.Grants, method, body string) (int, map[string]any) {
	return n.callAs(operator, g, method, body)
}

func (n *testNode) callAs(key string, g *auth.Grants, method, body string) (code int, out map[string]any) {
	token, err := n.keys.Mint(key, &auth.Claims{Video: g}, time.Hour)
	check(n.t, err)
	r, w := httptest.NewRequest(http.MethodPost, "/twirp/livekit.SIP/"+method, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+token)
	n.handler.ServeHTTP(w, r)
	check(n.t, json.Unmarshal(w.Body.Bytes(), &out))
	return w.Code, out
}

var errFakeRoom = status.Error(codes.Aborted, "the room is a fake")

func (n *testNode) AddCaller(_ context.Context, name string, c *livekit.RoomConfiguration, who *room.Caller) (*room.Call, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rooms, n.joins = append(n.rooms, name), append(n.joins, join{c, who})
	switch name {
	case "panic":
		panic("a bug in AddCaller")
	case "unavailable":
		return nil, status.Error(codes.Unavailable, "no quorum")
	case "full":
		return nil, status.Error(codes.ResourceExhausted, "the room is full")
	}
	return nil, errFakeRoom
}

func (n *testNode) ServingNodes(record *meshpb.Room) []string { return state.ServingNodes(record) }
func (n *testNode) RequireLocal(cluster.Scope, string) error  { return n.local }

// joined returns the first room that a caller tried to join, or "".
func (n *testNode) joined() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.rooms) == 0 {
		return ""
	}
	return n.rooms[0]
}

// lastJoin returns the latest attempt to join a room.
func (n *testNode) lastJoin() join {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.joins) == 0 {
		n.t.Fatalf("no caller tried to join; log:\n%s", &n.log)
	}
	return n.joins[len(n.joins)-1]
}

// mustCall calls the server API and returns the response.
func (n *testNode) mustCall(method, body string) map[string]any {
	n.t.Helper()
	code, out := n.call(method, body)
	if code != http.StatusOK {
		n.t.Fatalf("%s: %v", method, out)
	}
	return out
}

// ruleJSON returns a request that creates a direct rule. more holds further fields, each with a leading comma.
func ruleJSON(room, pin, more string) string {
	return fmt.Sprintf(`{"dispatch_rule":{"rule":{"dispatch_rule_direct":{"room_name":%q,"pin":%q}}%s}}`, room, pin, more)
}

// Write collects the node's log output.
func (n *testNode) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.panicOn != "" && bytes.Contains(b, []byte(n.panicOn)) {
		n.panicOn = ""
		panic("a bug in the log")
	}
	return n.log.Write(b)
}

func (n *testNode) logged(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Contains(n.log.String(), text)
}
