package scale

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"

	"maille/bench/encoded"
	"maille/node/feature"
	"maille/node/room"
	"maille/node/room/media"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
	"maille/relay/link"
	"maille/relay/track"
)

const (
	// microphone is the only track of every room.
	microphone = "TR_microphone"
	// speechPackets is how many Opus packets of 20 ms a recorder receives. That makes its recording active.
	speechPackets = 25
)

// stubRooms implements cluster.RoomHost, and what egress uses of feature.Rooms. Every room that Raft assigns to the node
// has one participant.
type stubRooms struct {
	feature.Rooms
	cluster  *testCluster
	node     *node
	commands atomic.Int64 // Raft commands applied
	wg       sync.WaitGroup

	mu        sync.Mutex     // guards recorders
	recorders map[string]int // by egress ID
}

func (s *stubRooms) Reports() (out []*meshpb.RoomReport) {
	for r := range s.node.mesh.State().Rooms() {
		if slices.Contains(state.ServingNodes(r), s.node.Name()) {
			out = append(out, &meshpb.RoomReport{Room: r.Name, Epoch: r.Epoch, Participants: 1, Visited: true})
		}
	}
	return out
}

func (s *stubRooms) Applied(*meshpb.Command)               { s.commands.Add(1) }
func (s *stubRooms) Provisional() []*meshpb.Room           { return nil }
func (s *stubRooms) NodeGone(string)                       {}
func (s *stubRooms) Message(*link.Session, string, []byte) {}

func (s *stubRooms) ServeTrack(string, link.TrackRef) (*track.Track, error) {
	return nil, errors.New("no tracks are relayed")
}

func (s *stubRooms) LinkChanged(peer string) {
	if !s.node.crashed.Load() {
		s.cluster.linkChanged(s.node.Name(), peer)
	}
}

func (s *stubRooms) AddRecorder(_ *meshpb.Room, r room.Recorder) (leave func(), err error) {
	t := media.Recordable{
		Owner: &livekit.ParticipantInfo{Identity: "ann"}, Info: &livekit.TrackInfo{Sid: microphone},
		Track: track.New(microphone, relay.Audio, "audio/opus"),
	}
	player := encoded.NewPlayer(s.cluster.t, t.Track, 0)
	r.Changed([]media.Recordable{t}, []*livekit.ParticipantInfo{t.Owner})
	s.count(r.Identity, 1)
	left := make(chan struct{})
	s.wg.Go(func() {
		defer t.Track.Close()
		for i := range speechPackets {
			time.Sleep(20 * time.Millisecond)
			player.Push(encoded.Packet{Packet: &rtp.Packet{
				Header: rtp.Header{Version: 2, SequenceNumber: uint16(i), Timestamp: uint32(i) * 960, SSRC: 1}, Payload: []byte{0xf8, 0xff, 0xfe},
			}}, relay.Now())
		}
		<-left
	})
	return sync.OnceFunc(func() {
		s.count(r.Identity, -1)
		close(left)
	}), nil
}

func (s *stubRooms) count(egressID string, delta int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recorders[egressID] += delta
}

// running returns the number of recorders on this node, by egress ID.
func (s *stubRooms) running() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.recorders)
}

func (s *stubRooms) Close() error {
	s.wg.Wait()
	return nil
}
