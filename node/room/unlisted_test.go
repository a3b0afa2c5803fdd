package room

import (
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/limits/rejection"
	"maille/node/room/media"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay"
)

// gossipNode is a fake node that learns of other nodes through gossip and records the messages it sends them.
type gossipNode struct {
	loneNode
	mu      sync.Mutex        // guards the fields below
	regions map[string]string // regions of the nodes known to gossip
	sent    []string          // message kinds and recipients, in order
}

func (v *gossipNode) Linked(string) bool { return true }

func (v *gossipNode) RegionOf(node string) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.regions[node]
}

func (v *gossipNode) setRegion(node, region string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.regions[node] = region
}

func (v *gossipNode) Send(node, _ string, msg []byte) error {
	m := new(roompb.RoomMessage)
	if err := proto.Unmarshal(msg, m); err != nil {
		return err
	}
	kind := "other"
	switch m.Body.(type) {
	case *roompb.RoomMessage_Snapshot:
		kind = "snapshot"
	case *roompb.RoomMessage_Want:
		kind = "want"
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sent = append(v.sent, kind+" to "+node)
	return nil
}

func (v *gossipNode) sentMessages() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Clone(v.sent)
}

// A node that is not in the placement record may serve the room if gossip reports it in an allowed region. A node that
// gossip discovers later is asked for a snapshot at that point, and a former peer is always accepted again.
func TestNodesThatMayNotServeARoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env := &gossipNode{loneNode: loneNode{refused: new(rejection.Counts)}, regions: map[string]string{"far": "ohio", "near": "lyon"}}
		r := New(env, &meshpb.Room{
			Name: "standup", Sid: "RM_1", Epoch: 1, Settings: &meshpb.RoomSettings{AllowedRegions: []string{"paris", "lyon"}},
		}, slog.New(slog.DiscardHandler))
		defer r.Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
		want := &roompb.RoomMessage{RoomSid: "RM_1", Epoch: 1, Body: &roompb.RoomMessage_Want{Want: &roompb.SnapshotRequest{}}}
		receive := func(node string) {
			b, err := proto.Marshal(want)
			if err != nil {
				t.Fatal(err)
			}
			r.Receive(node, b)
			_ = r.call(func() {}) // wait until the message has been processed
		}
		serves := func(node string) bool {
			_, err := r.Serve(node, relay.TrackID("TR_1"))
			return err != media.ErrNotServing
		}
		for _, node := range []string{"far", "eve", "near"} {
			receive(node)
		}
		if serves("far") || serves("eve") || !serves("near") {
			t.Errorf("serves far: %v, eve: %v, near: %v; want only near", serves("far"), serves("eve"), serves("near"))
		}
		if got := env.sentMessages(); !slices.Equal(got, []string{"snapshot to near"}) {
			t.Errorf("sent %v", got)
		}
		if n := env.refused.Of(rejection.Node); n != 2 {
			t.Errorf("%d refused, want 2", n)
		}
		env.setRegion("eve", "lyon")
		time.Sleep(2 * time.Second)
		if !serves("eve") || serves("far") {
			t.Errorf("serves eve: %v, far: %v once gossip knows eve", serves("eve"), serves("far"))
		}
		if got := env.sentMessages(); !slices.Contains(got, "want to eve") {
			t.Errorf("sent %v, want a snapshot request to eve", got)
		}
		env.setRegion("eve", "")
		r.NodeGone("eve")
		_ = r.call(func() {})
		if serves("eve") {
			t.Error("serves eve, who is gone")
		}
		receive("eve")
		if !serves("eve") {
			t.Error("does not serve eve, which is back but not yet listed by gossip")
		}
	})
}
