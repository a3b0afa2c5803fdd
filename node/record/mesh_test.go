package record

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

// mesh is some nodes that record a room in which ann and bob speak, and cleo shares pictures.
type mesh struct {
	t   *testing.T
	dir string
	// connect returns how a node opens connections to the bucket, until cut is called.
	connect func(node string) (dial func(ctx context.Context, network, addr string) (net.Conn, error), cut func())
	upload  *livekit.S3Upload

	mu      sync.Mutex    // guards all below
	later   time.Duration // what clocks are ahead
	serving []string
	behind  string             // the node to which Raft has not replicated the room yet
	nodes   map[string]*member // those that have not failed
	all     []*member
}

// member is a node of a mesh.
type member struct {
	alone
	m       *mesh
	name    string
	dir     string
	cut     func()
	shared  *shared.Store
	people  []media.Recordable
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

// start starts a node with what is in a folder.
func (m *mesh) start(name, dir string) *member {
	m.t.Helper()
	n := &member{m: m, name: name, dir: dir, players: make(map[string]*encoded.Player)}
	for _, who := range []string{"ann", "bob", "cleo"} {
		info, sent := &livekit.TrackInfo{Sid: "TR_" + who}, track.New(relay.TrackID("TR_"+who), relay.Audio, "audio/opus")
		if who == "cleo" {
			info.Type, sent = livekit.TrackType_VIDEO, track.New("TR_cleo", relay.Video, "video/VP8")
		}
		n.people = append(n.people, media.Recordable{Owner: &livekit.ParticipantInfo{Identity: who}, Info: info, Track: sent})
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
	for _, p := range n.people {
		p.Track.Close()
	}
	if err := n.shared.Close(); err != nil {
		n.m.t.Error(err)
	}
}

// fail ends a node without a word. Its disk stays as it is: restart starts it with that.
func (m *mesh) fail(name string) (restart func()) {
	n := m.node(name)
	n.cut()
	m.mu.Lock()
	delete(m.nodes, name)
	m.mu.Unlock()
	dir := n.dir + "-again"
	for os.CopyFS(dir, os.DirFS(n.dir)) != nil { // in real time, it still renames files
		if err := os.RemoveAll(dir); err != nil {
			m.t.Fatal(err)
		}
	}
	return func() { m.start(name, dir) }
}

// node returns a node, nil if it has failed.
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
	return time.Now().Add(n.m.later)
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
	out := n.alone.Room(name)
	out.Serving["fr"].Nodes = n.m.serving
	return out
}

func (n *member) Epoch() uint64 { return n.Room("").GetEpoch() }

func (n *member) Begin(ctx context.Context, node string, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	return n.m.node(node).service.Begin(ctx, info)
}

func (n *member) Enter(_ *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	var people []*livekit.ParticipantInfo
	var wanted []media.Recordable
	for _, t := range n.people {
		people = append(people, t.Owner)
		if rec.Want(t.Owner, t.Info) {
			wanted = append(wanted, t)
		}
	}
	rec.Changed(wanted, people)
	return func() {}, nil
}

// speak sends the sound of a participant to all nodes.
func (m *mesh) speak(who string, sound []encoded.Packet) {
	began := time.Now()
	for _, p := range sound {
		time.Sleep(time.Until(began.Add(p.At)))
		m.mu.Lock()
		for _, n := range m.nodes {
			n.players[who].Push(p, relay.Now())
		}
		m.mu.Unlock()
	}
}

// speech is some sound that needs no encoder.
func speech(d time.Duration) (out []encoded.Packet) {
	for at := time.Duration(0); at < d; at += 20 * time.Millisecond {
		n := at / (20 * time.Millisecond)
		out = append(out, encoded.Packet{At: at, Packet: &rtp.Packet{
			Header: rtp.Header{Version: 2, SequenceNumber: uint16(n), Timestamp: uint32(n) * 960, SSRC: 1}, Payload: []byte{0xf8, 0xff, 0xfe},
		}})
	}
	return out
}

// record begins to record somebody on a node.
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

// get asks a node how a recording is.
func (m *mesh) get(node, id string) *livekit.EgressInfo {
	return m.node(node).service.List(&livekit.ListEgressRequest{EgressId: id}).Items[0]
}

// complete makes sure that a recording has one file, of a length, and that only its end was told, once.
func (m *mesh) complete(id string, length time.Duration) {
	m.t.Helper()
	info := m.get("paris", id)
	if info.Status != livekit.EgressStatus_EGRESS_COMPLETE || info.Error != "" || len(info.FileResults) != 1 {
		m.t.Fatalf("in the end: %v", info)
	}
	if off := time.Duration(info.FileResults[0].Duration) - length; off.Abs() > beatEvery+100*time.Millisecond { // the last beat of a node that has failed may be the end
		m.t.Errorf("the file is off by %v", off)
	}
	told := 0
	for _, n := range m.all {
		for _, e := range n.events {
			if strings.HasPrefix(e, "egress_ended") {
				told++
			}
		}
	}
	if told != 1 {
		m.t.Errorf("told %d times that it has ended", told)
	}
}
