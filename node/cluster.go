package node

import (
	"context"
	"iter"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room"
	"maille/placement"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// cluster is what the services of a node know of the mesh, and ask of other nodes. It implements api.Mesh,
// agent.Mesh and record.Node.
type cluster struct{ n *Node }

func (c cluster) Self() string                               { return c.n.self.Name }
func (c cluster) Room(name string) *meshpb.Room              { return c.n.raft.State().Room(name) }
func (c cluster) Rooms() iter.Seq[*meshpb.Room]              { return c.n.raft.State().Rooms() }
func (c cluster) Describe(record *meshpb.Room) *livekit.Room { return room.Describe(record) }

// Open implements api.Mesh. Placement assigns the room to a node, which reports it as empty, so
// that the room closes after its timeout if nobody joins.
func (c cluster) Open(ctx context.Context, name string, of *livekit.RoomConfiguration) (*meshpb.Room, error) {
	if err := c.n.checkRoom(name, of); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	at, err := c.n.placement.Join(ctx, placement.Request{
		Room: name, Region: c.n.self.Region, Settings: roomSettings(c.n.cfg.Room, of), Entry: c.n.self.Name,
	})
	return at.Record, placement.Status(err)
}

func (c cluster) Close(ctx context.Context, record *meshpb.Room) error {
	_, err := c.n.placement.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{
		Name: record.Name, Epoch: record.Epoch,
	}}})
	return placement.Status(err)
}

func (c cluster) SetMetadata(ctx context.Context, record *meshpb.Room, metadata string) (*meshpb.Room, error) {
	if err := checkMetadata(metadata); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	settings := proto.CloneOf(record.Settings)
	setMetadata(settings, metadata)
	res, err := c.n.placement.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{
		Name: record.Name, Epoch: record.Epoch, Settings: settings,
	}}})
	return res.GetRoom(), placement.Status(err)
}

func (c cluster) Call(ctx context.Context, node string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	if node == c.Self() {
		return (&roomsServer{n: c.n}).Call(ctx, call)
	}
	// A node that is cut off would carry out the call when it is back, long after the caller was told that it
	// failed. So first it has to answer.
	cc, unreachable := c.n.reach(ctx, node)
	if unreachable != nil {
		return nil, unreachable
	}
	call.Index = c.n.raft.State().Index()
	answer, err := meshrpc.NewRoomsClient(cc).Call(ctx, call)
	if err == nil && len(answer.Revoked) > 0 {
		c.n.revoked.receive(node, answer.Revoked)
	}
	return answer, err
}

func (c cluster) Hears(node string) bool { return c.n.hears(node) }

func (c cluster) Leads() bool                                 { return c.n.raft.IsLeader() }
func (c cluster) Peers() []string                             { return c.n.linked() }
func (c cluster) Send(peer, channel string, msg []byte) error { return c.n.send(peer, channel, msg) }

func (c cluster) Remove(roomName, identity string) bool { return c.n.Remove(roomName, identity) }

// Participants implements agent.Mesh. It opens the room on this node, which then hears from the
// others who is there.
func (c cluster) Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	r, err := c.n.rooms.follow(record)
	if err != nil {
		return nil, err
	}
	return r.Participants()
}

func (c cluster) Offer(ctx context.Context, node string, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
	cc, err := c.n.conn(node)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return meshrpc.NewAgentsClient(cc).Offer(ctx, o)
}

func (c cluster) Epoch() uint64                 { return c.n.raft.State().Epoch() }
func (c cluster) Linked(node string) bool       { return (&env{c.n}).Linked(node) }
func (c cluster) Event(e *livekit.WebhookEvent) { c.n.event(e) }
func (c cluster) Now() time.Time                { return c.n.now() }

func (c cluster) Enter(record *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	at, err := c.n.rooms.get(record)
	if err == nil {
		leave, err = at.AddRecorder(rec)
	}
	if err != nil {
		err = status.Error(codes.Unavailable, err.Error())
	}
	return leave, err
}

func (c cluster) Begin(ctx context.Context, node string, info *livekit.EgressInfo) (*livekit.EgressInfo, error) {
	b, err := proto.Marshal(info)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	a, err := c.Call(ctx, node, &meshpb.RoomCall{Room: info.RoomName, Method: beginRecording, Request: b})
	if err != nil {
		return nil, err
	}
	out := new(livekit.EgressInfo)
	return out, proto.Unmarshal(a.Answer, out)
}
