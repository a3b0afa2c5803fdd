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

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/sim"
	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/guard"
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
	log   bytes.Buffer
}

func (f *fixture) start(name string, c config.SIP) *testNode {
	f.nodes++
	ip, node := fmt.Sprint("10.0.0.", f.nodes), f.net.Add(name)
	n := &testNode{t: f.t, keys: &auth.Verifier{Keys: map[string]string{"key": "a-secret-for-tests-of-32-bytes-or-more"}}}
	log, entries := slog.New(slog.NewTextHandler(n, nil)), storetest.Open(f.t, node, f.t.TempDir())
	var err error
	n.Service, err = New(feature.Deps{
		Config: config.Config{SIP: c}, Log: log, Net: f.sockets.Host(name, "here", ip), Addresses: []netip.Addr{netip.MustParseAddr(ip)},
		Refused: new(guard.Counts), Cluster: node.Cluster, Raft: node, Store: entries, Rooms: n,
		API: func(methods map[string]api.Method) {
			n.handler = api.New(api.Config{Verify: n.keys.Verify, Log: log, Services: []map[string]api.Method{methods}})
		},
	})
	check(f.t, err)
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
func (n *testNode) callWith(g *auth.Grants, method, body string) (code int, out map[string]any) {
	token, err := n.keys.Mint("key", &auth.Claims{Video: g}, time.Hour)
	check(n.t, err)
	r, w := httptest.NewRequest(http.MethodPost, "/twirp/livekit.SIP/"+method, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", "Bearer "+token)
	n.handler.ServeHTTP(w, r)
	check(n.t, json.Unmarshal(w.Body.Bytes(), &out))
	return w.Code, out
}

var errFakeRoom = status.Error(codes.Aborted, "the room is a fake")

func (n *testNode) AddCaller(_ context.Context, name string, _ *livekit.RoomConfiguration, _ *room.Caller) (*room.Call, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rooms = append(n.rooms, name)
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

// Write collects the node's log output.
func (n *testNode) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(b)
}

func (n *testNode) logged(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Contains(n.log.String(), text)
}
