package egress

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	meshnet "maille/mesh"
	"maille/node/api"
	"maille/node/blob"
	"maille/node/cluster/clustertest"
	"maille/node/feature"
	"maille/node/room"
	"maille/node/room/media"
	"maille/node/store"
	"maille/node/store/storetest"
	"maille/placement/state"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
	"maille/relay/track"
)

// mesh is a test cluster that records a room in which Ann and Bob publish audio and Cleo publishes video.
type mesh struct {
	t   *testing.T
	dir string
	// connect returns a node's dialer for the bucket, and a function that cuts the node's connections.
	connect func(node string) (dial dialFunc, cut func())
	upload  *livekit.S3Upload
	longest time.Duration // record.longest_s
	net     *clustertest.Network
	// configure, if not nil, changes the dependencies of each node before it starts.
	configure func(name string, d *feature.Deps)
	// settle, if not nil, waits until the nodes have nothing left to do at this instant.
	settle func()

	// safety, if not nil, makes the files the archive's. deleted makes their owner delete all recordings.
	safety  func(node, filename string) Safety
	deleted atomic.Bool
	// withoutCopies keeps new nodes from copying their chunks.
	withoutCopies bool

	// roster holds the participants that automatic recordings see.
	roster atomic.Pointer[[]*livekit.ParticipantInfo]

	mu     sync.Mutex         // guards the fields below and each member's events
	behind string             // the node to which Raft has not replicated the room yet
	nodes  map[string]*member // nodes that have not failed
	all    []*member
	stored []string // the node and egress ID of each file that the archive has received
}

type dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// member is a node of a mesh. It stands in for the node's rooms and network.
type member struct {
	*clustertest.Node
	feature.Rooms
	meshnet.Net
	m       *mesh
	dir     string
	dial    dialFunc
	cut     func()
	store   *store.Store
	blobs   *blob.Service
	service *Service
	tracks  []media.Recordable
	players map[string]*encoded.Player
	events  []string
	closed  bool // the room closes just before AddRecorder
	// recorder is the last recorder that joined the room.
	recorder atomic.Pointer[room.Recorder]
}

// open starts nodes, which all serve the room.
func (m *mesh) open(names ...string) {
	m.nodes, m.net = make(map[string]*member), storetest.Network(m.t)
	for _, name := range names {
		m.net.Apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: "standup", Sid: "RM_1", Region: "fr", Node: name}}})
		m.start(name, filepath.Join(m.dir, name))
	}
}

// unserve removes nodes from those that serve the room.
func (m *mesh) unserve(names ...string) {
	for _, name := range names {
		m.net.Apply(&meshpb.Command{Body: &meshpb.Command_UnserveRoom{UnserveRoom: &meshpb.UnserveRoom{Name: "standup", Epoch: 1, Node: name}}})
	}
}

func (m *mesh) close() {
	for _, n := range m.all {
		n.close()
	}
}

// start starts a node that uses dir as its recording directory and for its journal.
func (m *mesh) start(name, dir string) *member {
	m.t.Helper()
	n := &member{Node: m.net.Add(name), m: m, dir: dir, players: make(map[string]*encoded.Player)}
	for _, who := range []string{"ann", "bob", "cleo"} {
		info, sent := &livekit.TrackInfo{Sid: "TR_" + who}, track.New(relay.TrackID("TR_"+who), relay.Audio, "audio/opus")
		if who == "cleo" {
			info.Type, sent = livekit.TrackType_VIDEO, track.New("TR_cleo", relay.Video, "video/VP8")
		}
		n.tracks = append(n.tracks, media.Recordable{Owner: &livekit.ParticipantInfo{Identity: who}, Info: info, Track: sent})
		n.players[who] = encoded.NewPlayer(m.t, sent, 0)
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		m.t.Fatal(err)
	}
	n.dial, n.cut = m.connect(filepath.Base(dir))
	n.store = storetest.Open(m.t, n.Node, dir)
	d := feature.Deps{
		Log: slog.New(slog.DiscardHandler), Net: n, Cluster: n.Cluster, Raft: n, Store: n.store, Rooms: n, Events: new(feature.Events),
		API: func(map[string]api.Method) {}, Problems: func(func() []*adminpb.Problem) {}, Metrics: func(...prometheus.Collector) {},
	}
	if os.Getenv("SCENARIO_LOG") != "" {
		d.Log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("node", name)
	}
	d.Config.Record.Dir, d.Config.Record.LongestS = dir, uint32(m.longest.Seconds())
	if m.configure != nil {
		m.configure(name, &d)
	}
	d.Events.Subscribe(func(e *livekit.WebhookEvent) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.nodes[name] == n {
			n.events = append(n.events, e.Event+" "+e.EgressInfo.Status.String())
		}
	})
	var err error
	n.blobs = blob.New(d, nil)
	if n.service, err = New(d, n.blobs, n); err != nil {
		m.t.Fatal(err)
	}
	m.mu.Lock()
	m.nodes[name], m.all = n, append(m.all, n)
	m.mu.Unlock()
	n.Start()
	if !m.withoutCopies {
		n.blobs.Start()
	}
	n.service.Start()
	return n
}

// A member is the Archive of its node.

func (n *member) Keeps(string, string) bool { return n.m.safety != nil }

func (n *member) SafetyOf(_ context.Context, _, filename string) Safety {
	return n.m.safety(n.Name, filename)
}

func (n *member) Discarded(string, string) bool { return n.m.deleted.Load() }

func (n *member) AddRecording(f StoredFile) {
	n.m.mu.Lock()
	defer n.m.mu.Unlock()
	if n.m.nodes[n.Name] == n {
		n.m.stored = append(n.m.stored, n.Name+" "+f.EgressID)
	}
}

// close shuts a node down. It is safe to call more than once.
func (n *member) close() {
	_ = n.service.Close()
	_ = n.blobs.Close()
	for _, p := range n.tracks {
		p.Track.Close()
	}
	if n.m.node(n.Name) == n {
		n.disconnect()
	}
}

// disconnect removes a node from the cluster.
func (n *member) disconnect() {
	n.m.mu.Lock()
	delete(n.m.nodes, n.Name)
	n.m.mu.Unlock()
	n.m.net.Stop(n.Name)
	if err := n.store.Close(); err != nil {
		n.m.t.Error(err)
	}
}

// fail simulates a node crash. The node's disk is preserved, and restart starts the node again with it.
func (m *mesh) fail(name string) (restart func()) {
	n := m.node(name)
	n.cut()
	n.service.unwatch()
	n.disconnect()
	dir := n.dir + "-again"
	for os.CopyFS(dir, os.DirFS(n.dir)) != nil { // retry: in real-time tests, the node may still be renaming files
		if err := os.RemoveAll(dir); err != nil {
			m.t.Fatal(err)
		}
	}
	return func() { m.start(name, dir) }
}

// node returns the named node, or nil if it has failed.
func (m *mesh) node(name string) *member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nodes[name]
}

// sent returns the webhook events that the node has sent so far.
func (n *member) sent() []string {
	n.m.mu.Lock()
	defer n.m.mu.Unlock()
	return slices.Clone(n.events)
}

func (n *member) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	return n.dial(ctx, network, addr)
}

func (n *member) State() *state.State {
	n.m.mu.Lock()
	defer n.m.mu.Unlock()
	if n.m.behind == n.Name {
		return state.New()
	}
	return n.Node.State()
}

func (n *member) Participants(*meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	if roster := n.m.roster.Load(); roster != nil {
		return slices.Clone(*roster), nil
	}
	return nil, nil
}

func (n *member) AddRecorder(_ *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	if n.closed {
		return nil, status.Error(codes.Unavailable, "the room has ended on this node")
	}
	var participants []*livekit.ParticipantInfo
	var wanted []media.Recordable
	for _, t := range n.tracks {
		participants = append(participants, t.Owner)
		if rec.Want(t.Owner, t.Info) {
			wanted = append(wanted, t)
		}
	}
	rec.Changed(wanted, participants)
	n.recorder.Store(&rec)
	return func() {}, nil
}

// speak sends a participant's packets to all nodes.
func (m *mesh) speak(who string, packets []encoded.Packet) {
	start := time.Now()
	for _, p := range packets {
		time.Sleep(time.Until(start.Add(p.At)))
		m.mu.Lock()
		for _, n := range m.nodes {
			n.players[who].Push(p, relay.Now())
		}
		m.mu.Unlock()
	}
}

// speech returns dummy Opus packets, so that tests need no encoder.
func speech(d time.Duration) (out []encoded.Packet) {
	for at := time.Duration(0); at < d; at += 20 * time.Millisecond {
		n := at / (20 * time.Millisecond)
		out = append(out, encoded.Packet{At: at, Packet: &rtp.Packet{
			Header: rtp.Header{Version: 2, SequenceNumber: uint16(n), Timestamp: uint32(n) * 960, SSRC: 1}, Payload: []byte{0xf8, 0xff, 0xfe},
		}})
	}
	return out
}

// record starts recording a participant's track through the given node.
func (m *mesh) record(node, who, path string, to *livekit.S3Upload) (id string) {
	m.t.Helper()
	file := &livekit.DirectFileOutput{Filepath: path}
	if to != nil {
		file.Output = &livekit.DirectFileOutput_S3{S3: to}
	}
	return m.begin(node, &livekit.EgressInfo{Request: &livekit.EgressInfo_Track{
		Track: &livekit.TrackEgressRequest{TrackId: "TR_" + who, Output: &livekit.TrackEgressRequest_File{File: file}},
	}})
}

func (m *mesh) begin(node string, info *livekit.EgressInfo) (id string) {
	m.t.Helper()
	info.RoomName = "standup"
	info, err := m.node(node).service.StartRecording(m.t.Context(), info)
	if err != nil {
		m.t.Fatal(err)
	}
	if m.settle != nil { // the recorder attaches in the background, and these publishers never repeat a keyframe
		m.settle()
	}
	return info.EgressId
}

// stop asks a node to stop a recording.
func (m *mesh) stop(node, id string) {
	m.t.Helper()
	if _, err := m.node(node).service.Stop(&livekit.StopEgressRequest{EgressId: id}); err != nil {
		m.t.Fatal(err)
	}
}

// get returns a recording's state as the given node reports it.
func (m *mesh) get(node, id string) *livekit.EgressInfo {
	return m.node(node).service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
}

// complete checks that a recording produced one file of the given length, and that egress_ended was sent exactly once.
func (m *mesh) complete(id string, length time.Duration) {
	m.t.Helper()
	info := m.get("paris", id)
	if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || info.Error != "" || len(info.FileResults) != 1 {
		m.t.Fatalf("in the end: %v", info)
	}
	if off := time.Duration(info.FileResults[0].Duration) - length; off.Abs() > time.Second {
		m.t.Errorf("the file is off by %v", off)
	}
	endedEvents := 0
	for _, n := range m.all {
		for _, e := range n.sent() {
			if strings.HasPrefix(e, "egress_ended") {
				endedEvents++
			}
		}
	}
	if endedEvents != 1 {
		m.t.Errorf("got %d egress_ended events, want 1", endedEvents)
	}
}
