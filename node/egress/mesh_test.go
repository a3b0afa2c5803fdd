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
	"testing"
	"time"

	"github.com/pion/rtp"

	"maille/bench/encoded"
	"maille/node/room"
	"maille/node/room/media"
	"maille/node/shared"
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
	connect func(node string) (dial func(ctx context.Context, network, addr string) (net.Conn, error), cut func())
	upload  *livekit.S3Upload

	mu          sync.Mutex    // guards the fields below
	clockOffset time.Duration // offset added to every node's clock
	serving     []string
	behind      string             // the node to which Raft has not replicated the room yet
	nodes       map[string]*member // nodes that have not failed
	all         []*member
}

// member is a node of a mesh.
type member struct {
	singleNode
	m       *mesh
	name    string
	dir     string
	cut     func()
	shared  *shared.Store
	tracks  []media.Recordable
	players map[string]*encoded.Player
}

// open starts nodes, which all serve the room.
func (m *mesh) open(names ...string) {
	m.nodes, m.serving = make(map[string]*member), names
	for _, name := range names {
		m.start(name, filepath.Join(m.dir, name))
	}
}

func (m *mesh) close() {
	for _, n := range m.all {
		n.close()
	}
}

// start starts a node that uses dir as its recording directory.
func (m *mesh) start(name, dir string) *member {
	m.t.Helper()
	n := &member{m: m, name: name, dir: dir, players: make(map[string]*encoded.Player)}
	for _, who := range []string{"ann", "bob", "cleo"} {
		info, sent := &livekit.TrackInfo{Sid: "TR_" + who}, track.New(relay.TrackID("TR_"+who), relay.Audio, "audio/opus")
		if who == "cleo" {
			info.Type, sent = livekit.TrackType_VIDEO, track.New("TR_cleo", relay.Video, "video/VP8")
		}
		n.tracks = append(n.tracks, media.Recordable{Owner: &livekit.ParticipantInfo{Identity: who}, Info: info, Track: sent})
		n.players[who] = encoded.NewPlayer(m.t, sent, 0)
	}
	log := slog.New(slog.DiscardHandler)
	if os.Getenv("SCENARIO_LOG") != "" {
		log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("node", name)
	}
	var err error
	if n.shared, err = shared.Open(shared.Config{Self: name, Now: n.Now, Log: log, Peers: n.Peers, Send: n.send}); err != nil {
		m.t.Fatal(err)
	}
	dial, cut := m.connect(filepath.Base(dir))
	n.cut = cut
	n.service = New(Config{Node: n, Shared: n.shared, Dir: dir, Dial: dial, Log: log, Webhooks: func(*livekit.EgressInfo) error { return nil }})
	m.mu.Lock()
	m.nodes[name], m.all = n, append(m.all, n)
	m.mu.Unlock()
	for _, p := range n.Peers() {
		m.node(p).shared.LinkUp(name)
	}
	return n
}

func (n *member) close() {
	n.service.Close()
	for _, p := range n.tracks {
		p.Track.Close()
	}
	if err := n.shared.Close(); err != nil {
		n.m.t.Error(err)
	}
}

// fail simulates a node crash. The node's disk is preserved, and restart starts the node again with it.
func (m *mesh) fail(name string) (restart func()) {
	n := m.node(name)
	n.cut()
	m.mu.Lock()
	delete(m.nodes, name)
	m.mu.Unlock()
	dir := n.dir + "-again"
	for os.CopyFS(dir, os.DirFS(n.dir)) != nil { // in real time, the node may still be renaming files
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

func (n *member) send(peer string, msg []byte) error {
	if to := n.m.node(peer); to != nil && n.m.node(n.name) == n {
		time.AfterFunc(20*time.Millisecond, func() { to.shared.Receive(n.name, msg) })
	}
	return nil
}

func (n *member) Now() time.Time {
	n.m.mu.Lock()
	defer n.m.mu.Unlock()
	return time.Now().Add(n.m.clockOffset)
}

func (n *member) Self() string            { return n.name }
func (n *member) Linked(node string) bool { return slices.Contains(n.Peers(), node) }

func (n *member) Peers() (out []string) {
	n.m.mu.Lock()
	defer n.m.mu.Unlock()
	for name := range n.m.nodes {
		if name != n.name && n.m.nodes[n.name] == n {
			out = append(out, name)
		}
	}
	return out
}

func (n *member) Room(name string) *meshpb.Room {
	n.m.mu.Lock()
	defer n.m.mu.Unlock()
	if n.m.behind == n.name {
		return nil
	}
	out := n.singleNode.Room(name)
	out.Serving["fr"].Nodes = n.m.serving
	return out
}

func (n *member) Epoch() uint64 { return n.Room("").GetEpoch() }

func (n *member) Begin(ctx context.Context, node string, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	return n.m.node(node).service.Begin(ctx, info)
}

func (n *member) Enter(_ *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	var participants []*livekit.ParticipantInfo
	var wanted []media.Recordable
	for _, t := range n.tracks {
		participants = append(participants, t.Owner)
		if rec.Want(t.Owner, t.Info) {
			wanted = append(wanted, t)
		}
	}
	rec.Changed(wanted, participants)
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
	info, err := m.node(node).service.Start(m.t.Context(), info)
	if err != nil {
		m.t.Fatal(err)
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
	if off := time.Duration(info.FileResults[0].Duration) - length; off.Abs() > heartbeatInterval+100*time.Millisecond { // it may end at a failed node's last heartbeat
		m.t.Errorf("the file is off by %v", off)
	}
	endedEvents := 0
	for _, n := range m.all {
		for _, e := range n.events {
			if strings.HasPrefix(e, "egress_ended") {
				endedEvents++
			}
		}
	}
	if endedEvents != 1 {
		m.t.Errorf("got %d egress_ended events, want 1", endedEvents)
	}
}
