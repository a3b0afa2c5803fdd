package node

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/node/config"
	"maille/node/room"
	"maille/node/room/media"
	"maille/proto/livekit"
)

// answers holds the HTTP status codes of a node's health checks.
type answers struct{ root, public, admin int }

func probe(n *Node) answers {
	get := func(h http.Handler, path string) int {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		_, _ = io.Copy(io.Discard, w.Result().Body)
		return w.Code
	}
	return answers{get(n.clients.server.Handler, "/"), get(n.clients.server.Handler, "/readyz"), get(n.operators.server.Handler, "/readyz")}
}

// The health checks fail when a room is blocked for longer than 20 s, and succeed again once it is unblocked.
func TestHealthChecksOfBlockedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		host := network.Host("node-paris", "paris", "10.0.0.1")
		n := openNode(t, host)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- n.Run(ctx) }()
		if _, err := n.WaitLeader(ctx, 1); err != nil {
			t.Fatal(err)
		}
		record, err := n.rooms.Create(ctx, "busy", nil)
		if err != nil {
			t.Fatal(err)
		}
		healthy, unhealthy := answers{200, 200, 200}, answers{http.StatusNotAcceptable, http.StatusServiceUnavailable, http.StatusServiceUnavailable}
		expect := func(when string, want answers) {
			t.Helper()
			if got := probe(n); got != want {
				t.Errorf("%s: %+v, want %+v", when, got, want)
			}
		}
		time.Sleep(time.Minute)
		expect("with a room that works", healthy)
		gate := make(chan struct{})
		go func() { // a recorder's callbacks run on the room's event loop
			_, _ = n.rooms.AddRecorder(record, room.Recorder{
				Identity: "blocker", Changed: func([]media.Recordable, []*livekit.ParticipantInfo) { <-gate }, Ended: func() {},
			})
		}()
		time.Sleep(17 * time.Second)
		expect("with a room blocked for less than 20 s", healthy)
		time.Sleep(6 * time.Second)
		expect("with a room blocked for longer", unhealthy)
		time.Sleep(time.Minute)
		expect("a minute later", unhealthy)
		close(gate)
		time.Sleep(4 * time.Second)
		expect("when it works again", healthy)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
}

// testOptions returns the options for a single-node cluster.
func testOptions(t *testing.T, host *sim.Host) Options {
	t.Helper()
	cfg := config.Default()
	ip := host.IP().String()
	cfg.Name, cfg.Region, cfg.Bind, cfg.Advertise = "paris", "paris", ip, ip
	cfg.DataDir, cfg.BootstrapExpect = t.TempDir(), 1
	cfg.Keys = map[string]string{"APItest": "a-secret-that-only-these-tests-know"}
	cfg.GossipKeys = [][]byte{[]byte("0123456789abcdef0123456789abcdef")}
	ca, err := identity.NewCA(cfg.Cluster, 0)
	if err != nil {
		t.Fatal(err)
	}
	id, err := ca.Issue(cfg.Name, cfg.Region, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	return Options{Config: cfg, Identity: id, Net: host, HostIPs: []net.IP{host.IP()}, Log: slog.New(slog.DiscardHandler)}
}

func openNode(t *testing.T, host *sim.Host) *Node {
	t.Helper()
	n, err := New(testOptions(t, host))
	if err != nil {
		t.Fatal(err)
	}
	return n
}
