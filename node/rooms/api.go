package rooms

import (
	"context"
	"iter"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/room"
	"maille/placement"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// API returns the node operations that are needed to implement LiveKit's RoomService.
func (s *Service) API() api.Mesh { return apiMesh{s} }

// ServingNodes implements feature.Rooms.
func (s *Service) ServingNodes(record *meshpb.Room) []string {
	return api.ServingNodes(s.API(), record)
}

// CallParticipant implements feature.Rooms.
func (s *Service) CallParticipant(ctx context.Context, room, method string, request, response proto.Message) error {
	return api.CallParticipant(ctx, s.API(), room, method, request, response)
}

// apiMesh implements api.Mesh.
type apiMesh struct{ s *Service }

func (m apiMesh) Self() string                               { return m.s.cfg.Config.Name }
func (m apiMesh) Room(name string) *meshpb.Room              { return m.s.mesh.State().Room(name) }
func (m apiMesh) Rooms() iter.Seq[*meshpb.Room]              { return m.s.mesh.State().Rooms() }
func (m apiMesh) Describe(record *meshpb.Room) *livekit.Room { return room.Describe(record) }
func (m apiMesh) Responsive(node string) bool                { return m.s.mesh.Cluster().Health(node).Responsive() }
func (m apiMesh) Peers() []string                            { return m.s.mesh.Peers() }

func (m apiMesh) Faults() *fault.Monitor { return m.s.cfg.Faults }
func (m apiMesh) Allows(key, room string) bool {
	return m.s.cfg.Config.Current().Scopes.Allows(key, room)
}

// commitWindow is how long a peer's room can stay provisional after an election, with a margin for retries.
const commitWindow = 5 * time.Second

func (m apiMesh) Provisional(ctx context.Context, name string) *meshpb.Room {
	record := m.s.Unrecorded(name)
	if record == nil && m.s.mesh.Raft().Stable() < commitWindow {
		record, _ = m.s.ask(ctx, name, m.s.mesh.Peers())
	}
	if record.GetEpoch() > 0 { // it has just been committed, or its node has missed the closing
		return m.Room(name)
	}
	return record
}

func (m apiMesh) Revoke(q *livekit.RoomParticipantIdentity) error {
	now := m.s.mesh.Cluster().AgreedNow()
	before, err := room.RevokeBefore(q, now)
	if err == nil {
		err = m.s.cfg.Revocations.CheckQuota(q.Room)
	}
	if err == nil {
		env(m).Void(auth.Unseen(q.Room, q.Identity, now), before)
	}
	return err
}

func (m apiMesh) Open(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error) {
	return m.s.create(ctx, name, c, Explicit)
}

func (m apiMesh) Close(ctx context.Context, record *meshpb.Room) error {
	return m.s.Delete(ctx, record)
}

func (m apiMesh) SetMetadata(ctx context.Context, record *meshpb.Room, metadata string) (*meshpb.Room, error) {
	if err := m.s.checkMetadata(metadata); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	settings := proto.CloneOf(record.Settings)
	setMetadata(settings, metadata)
	if err := m.s.chargeUpdate(record.Name, proto.Size(settings), time.Now()); err != nil {
		return nil, err
	}
	res, err := m.s.mesh.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{
		Name: record.Name, Epoch: record.Epoch, Settings: settings,
	}}})
	return res.GetRoom(), placement.Status(err)
}

func (m apiMesh) Call(ctx context.Context, node string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	answer, err := m.s.mesh.Cluster().Call(ctx, node, call)
	m.s.enforceRevoked(node, answer)
	return answer, err
}
