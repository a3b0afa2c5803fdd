package node

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"time"

	"maille/node/api"
	"maille/node/cluster"
	"maille/node/egress"
	"maille/node/feature"
	"maille/node/room"
	"maille/node/webhook"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const beginRecording cluster.Method[*livekit.EgressInfo, *livekit.EgressInfo] = "BeginRecording"

// oldEgress implements egress.Node.
type oldEgress struct {
	d feature.Deps
	s *egress.Service
}

func (b *builder) oldEgress(d feature.Deps) (*oldEgress, error) {
	e := &oldEgress{d: d}
	e.s = egress.New(egress.Config{
		Node: e, Shared: b.shared.Store, Log: d.Log, Dial: d.Net.DialContext, Dir: cmp.Or(d.Config.Record.Dir, filepath.Join(d.Config.DataDir, "recordings")),
		Webhooks: func(info *livekit.EgressInfo) error { return webhook.Check(info, d.Keys) }, Longest: time.Duration(d.Config.Record.LongestS) * time.Second,
	})
	d.Events.Subscribe(e.s.Event)
	d.API(api.Egress(e.s))
	beginRecording.Serve(d.Cluster, func(ctx context.Context, _ cluster.Scope, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
		return e.s.Begin(ctx, info)
	})
	d.Problems(func() (out []*adminpb.Problem) {
		for _, info := range e.s.List(&livekit.ListEgressRequest{Active: true}).Items {
			if info.Error != "" {
				out = append(out, &adminpb.Problem{Text: fmt.Sprintf("recording %s of room %q: %s", info.EgressId, info.RoomName, info.Error)})
			}
		}
		return out
	})
	return e, nil
}

func (e *oldEgress) Self() string                      { return e.d.Config.Name }
func (e *oldEgress) Room(name string) *meshpb.Room     { return e.d.Raft.State().Room(name) }
func (e *oldEgress) Epoch() uint64                     { return e.d.Raft.State().Epoch() }
func (e *oldEgress) Linked(node string) bool           { return e.d.Cluster.Linked(node) }
func (e *oldEgress) Peers() []string                   { return e.d.Cluster.Peers() }
func (e *oldEgress) Event(event *livekit.WebhookEvent) { e.d.Events.Publish(event) }
func (e *oldEgress) Now() time.Time                    { return time.Now() }
func (e *oldEgress) Leave()                            { e.s.Leave() }

func (e *oldEgress) Enter(record *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	return e.d.Rooms.AddRecorder(record, rec)
}

func (e *oldEgress) Begin(ctx context.Context, node string, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	return beginRecording.Call(ctx, e.d.Cluster, node, cluster.Scope{Room: info.RoomName}, info)
}

func (e *oldEgress) Close() error {
	e.s.Close()
	return nil
}
