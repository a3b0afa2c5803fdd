package ingress

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"maille/bench/sim"
	"maille/node/api"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/ingress/feed"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/room"
	"maille/node/store/storetest"
	"maille/proto/livekit"
)

// fixture runs Services on a clustertest.Network. Package bench/integration tests streams in real rooms.
type fixture struct {
	t       *testing.T
	net     *clustertest.Network
	sockets *sim.Network
	nodes   int

	mu     sync.Mutex // guards the fields below
	events []*livekit.WebhookEvent
	log    strings.Builder
}

func inBubble(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, net: storetest.Network(t), sockets: sim.New(1)}
		t.Cleanup(f.sockets.Close)
		test(f)
	})
}

func (f *fixture) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.log.Write(line)
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// wantEvents checks the webhooks of all nodes since the previous call, each given as "started" or "ended STATUS".
func (f *fixture) wantEvents(want ...string) {
	f.t.Helper()
	settle()
	f.mu.Lock()
	defer f.mu.Unlock()
	var got []string
	for _, e := range f.events {
		text := strings.TrimPrefix(e.Event, "ingress_")
		if e.Event == eventEnded {
			text += " " + strings.TrimPrefix(e.IngressInfo.State.Status.String(), "ENDPOINT_")
		}
		got = append(got, text)
	}
	if f.events = nil; !slices.Equal(got, want) {
		f.t.Errorf("webhooks %q, want %q", got, want)
	}
}

// settle lets the nodes finish their work, after which the test can read what they wrote.
func settle() {
	synctest.Sleep(100 * time.Millisecond)
}

type testNode struct {
	*Service
	feature.Rooms
	f *fixture
}

// AddCaller keeps a URL input buffering until it is stopped.
func (*testNode) AddCaller(ctx context.Context, _ string, _ *livekit.RoomConfiguration, _ *room.Caller) (*room.Call, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (f *fixture) start(name string, changes ...func(*config.Config)) *testNode {
	f.nodes++
	ip, node, n := fmt.Sprint("10.0.0.", f.nodes), f.net.Add(name), &testNode{f: f}
	entries := storetest.Open(f.t, node, f.t.TempDir())
	d := feature.Deps{
		Config: config.Config{Bind: ip, Advertise: ip, Ports: config.Ports{Signal: 7880}, Ingress: config.Ingress{RTMP: 1935}},
		Log:    slog.New(slog.NewTextHandler(f, nil)), Net: f.sockets.Host(fmt.Sprint(name, f.nodes), "here", ip),
		Refused: new(rejection.Counts), Overload: new(overload.Gate), Cluster: node.Cluster, Raft: node, Store: entries, Rooms: n,
		Events: new(feature.Events), API: func(map[string]api.Method) {}, Metrics: func(...prometheus.Collector) {},
	}
	for _, change := range changes {
		change(&d.Config)
	}
	d.Events.Subscribe(func(e *livekit.WebhookEvent) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.events = append(f.events, e)
	})
	var err error
	n.Service, err = New(d)
	f.check(err)
	n.checkURL = func(context.Context, feed.Env, string) error { return nil }
	f.t.Cleanup(func() { f.check(errors.Join(n.Close(), entries.Close())) })
	node.Start()
	n.Start()
	settle()
	return n
}

func (n *testNode) mustCreate(q *livekit.CreateIngressRequest) *livekit.IngressInfo {
	n.f.t.Helper()
	info, err := n.create(n.f.t.Context(), q)
	n.f.check(err)
	settle()
	return info
}

func studio() *livekit.CreateIngressRequest {
	return &livekit.CreateIngressRequest{RoomName: "show", ParticipantIdentity: "studio"}
}

func (n *testNode) wantStatus(id string, want livekit.IngressState_Status) *livekit.IngressState {
	n.f.t.Helper()
	settle()
	list, err := n.list(n.f.t.Context(), &livekit.ListIngressRequest{IngressId: id})
	n.f.check(err)
	state := list.Items[0].State
	if state.Status != want {
		n.f.t.Errorf("node %s reports %v, want %v", n.self, state, want)
	}
	return state
}

// encoder is a stream that publishes until it is stopped or hangs up.
type encoder struct {
	*stream
	hangUp chan error
}

func (n *testNode) connect(key string) (*encoder, error) {
	st, _, err := n.open(viaRTMP, key, netip.Addr{})
	if err != nil {
		return nil, err
	}
	e := &encoder{st, make(chan error, 1)}
	go st.run(func() error {
		st.publishing("RM_1", []*livekit.TrackInfo{{Sid: "TR_1"}})
		select {
		case err := <-e.hangUp:
			return err
		case <-st.ctx.Done():
			return nil
		}
	})
	settle()
	return e, nil
}

func (n *testNode) mustConnect(key string) *encoder {
	n.f.t.Helper()
	e, err := n.connect(key)
	n.f.check(err)
	return e
}

func (e *encoder) connected() bool {
	settle()
	return e.ctx.Err() == nil
}
