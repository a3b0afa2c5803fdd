package rooms

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/room"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// routes implements LiveKit's RoomService on the node that has received the request.
type routes struct{ dispatcher }

// Routes returns the methods of LiveKit's RoomService.
func (s *Service) Routes() map[string]api.Method {
	d := dispatcher{s}
	r := routes{d}
	return map[string]api.Method{
		string(api.CreateRoom):         api.NewMethod(api.RoomCreate, r.create),
		string(api.ListRooms):          api.NewMethod(api.RoomList, r.list),
		string(api.DeleteRoom):         api.NewMethod(api.RoomCreate, r.delete),
		string(api.ListParticipants):   api.NewMethod(api.RoomAdmin, r.participants),
		string(api.GetParticipant):     api.NewMethod(api.RoomAdmin, getParticipant.via(d)),
		string(api.RemoveParticipant):  api.NewMethod(api.RoomAdmin, r.remove),
		string(api.MutePublishedTrack): api.NewMethod(api.RoomAdmin, mutePublishedTrack.via(d)),
		string(api.UpdateParticipant):  api.NewMethod(api.RoomAdmin, updateParticipant.via(d)),
		string(api.MoveParticipant):    api.NewMethod(api.DestinationRoom, moveParticipant.via(d)),
		string(api.SendData):           api.NewMethod(api.RoomAdmin, r.sendData),

		// No feature calls these, so they have no api.Route.
		"RoomService/UpdateRoomMetadata":  api.NewMethod(api.RoomAdmin, r.setMetadata),
		"RoomService/UpdateSubscriptions": api.NewMethod(api.RoomAdmin, updateSubscriptions.via(d)),
		"RoomService/PerformRpc":          api.NewMethod(api.RoomAdmin, r.performRPC),
		"RoomService/ForwardParticipant":  api.NewMethod(api.DestinationRoom, r.forwardParticipant),
	}
}

func (r routes) create(ctx context.Context, c *livekit.CreateRoomRequest) (*livekit.Room, error) {
	if !validName(c.Name) {
		return nil, status.Errorf(codes.InvalidArgument, "name must be 1 to %d bytes long", state.MaxName)
	}
	record, err := r.service.create(ctx, c.Name, &livekit.RoomConfiguration{
		Name: c.RoomPreset, EmptyTimeout: c.EmptyTimeout, DepartureTimeout: c.DepartureTimeout,
		MaxParticipants: c.MaxParticipants,
		MinPlayoutDelay: c.MinPlayoutDelay, MaxPlayoutDelay: c.MaxPlayoutDelay, SyncStreams: c.SyncStreams,
		Metadata: c.Metadata, Tags: c.Tags, Agents: c.Agents, Egress: c.Egress,
	}, Explicit)
	if err != nil {
		return nil, err
	}
	return room.Describe(record), nil
}

func validName(room string) bool { return room != "" && len(room) <= state.MaxName }

func (r routes) delete(ctx context.Context, d *livekit.DeleteRoomRequest) (*livekit.DeleteRoomResponse, error) {
	record, err := r.record(ctx, d.Room)
	if err == nil {
		err = r.service.Delete(ctx, record)
	}
	return new(livekit.DeleteRoomResponse), err
}

func (r routes) setMetadata(ctx context.Context, u *livekit.UpdateRoomMetadataRequest) (*livekit.Room, error) {
	record, err := r.record(ctx, u.Room)
	if err == nil {
		record, err = r.commitMetadata(ctx, record, u.Metadata)
	}
	if err != nil {
		return nil, err
	}
	found, err := r.describe(ctx, []*meshpb.Room{record})
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

func (r routes) commitMetadata(ctx context.Context, record *meshpb.Room, metadata string) (*meshpb.Room, error) {
	if err := r.service.checkMetadata(metadata); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	settings := proto.CloneOf(record.Settings)
	setMetadata(settings, metadata)
	if err := r.service.chargeUpdate(record.Name, proto.Size(settings), time.Now()); err != nil {
		return nil, err
	}
	update := &meshpb.UpdateRoom{Name: record.Name, Epoch: record.Epoch, Settings: settings}
	res, err := r.service.mesh.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: update}})
	return res.GetRoom(), placement.Status(err)
}

// participants returns an empty list for a room that does not exist, as LiveKit's server does.
func (r routes) participants(
	ctx context.Context, l *livekit.ListParticipantsRequest,
) (*livekit.ListParticipantsResponse, error) {
	if api.IsOnThisNode(ctx) {
		return r.participantsHere(ctx, l)
	}
	out := new(livekit.ListParticipantsResponse)
	record := r.find(ctx, l.Room)
	if record == nil {
		return out, nil
	}
	_, err := r.forward(ctx, record, listParticipants.with(l, out))
	if status.Code(err) != codes.ResourceExhausted {
		return out, err
	}
	// The list does not fit in one message between nodes.
	for after, tooLarge := "", err; ; after = out.Participants[len(out.Participants)-1].Identity {
		page := new(livekit.ListParticipantsResponse)
		q := &livekit.RoomParticipantIdentity{Room: l.Room, Identity: after}
		open, err := r.forward(ctx, record, listParticipantsAfter.with(q, page))
		if err != nil || !open {
			return nil, cmp.Or(err, tooLarge)
		}
		if len(page.Participants) == 0 {
			return out, nil
		}
		out.Participants = append(out.Participants, page.Participants...)
	}
}

// participantsHere lists the participants that this node knows. It has none of a room that is not open here.
func (r routes) participantsHere(
	ctx context.Context, l *livekit.ListParticipantsRequest,
) (*livekit.ListParticipantsResponse, error) {
	here := r.service.Find(l.Room)
	if here == nil {
		return new(livekit.ListParticipantsResponse), nil
	}
	out, err := here.API.ListParticipants(ctx, l)
	if errors.Is(err, room.ErrNotExecuted) {
		return new(livekit.ListParticipantsResponse), nil
	}
	if _, incomplete := errors.AsType[*room.IncompleteError](err); err != nil && !incomplete {
		return nil, err
	}
	return proto.CloneOf(out), nil // the roster shares its messages
}

// remove implements RemoveParticipant. An explicit revoke_token_ts also applies to a participant who is not in the
// room, or whose room has closed. The response is then NotFound, as from LiveKit's server by default. With
// room.revocation_s, the call behaves as it does there with token_revocation.
func (r routes) remove(
	ctx context.Context, q *livekit.RoomParticipantIdentity,
) (*livekit.RemoveParticipantResponse, error) {
	out := new(livekit.RemoveParticipantResponse)
	if q.RevokeTokenTs > r.cluster().AgreedNow().Add(auth.Leeway).Unix() { // a cutoff cannot stand in for it
		if err := r.service.cfg.Revocations.CheckQuota(q.Room, q.Identity); err != nil {
			return out, err
		}
	}
	err := r.callOccupied(ctx, q.Room, removeParticipant.with(q, out))
	explicit, always := q.RevokeTokenTs != 0, r.service.revocationTime() > 0
	if status.Code(err) != codes.NotFound || !explicit && !always || !validName(q.Room) || !validName(q.Identity) {
		return out, err
	}
	if failure := r.revokeAbsent(q); failure != nil || explicit && always {
		return out, failure
	}
	return out, err
}

// revocationTime returns room.revocation_s.
func (s *Service) revocationTime() time.Duration {
	return min(time.Duration(s.cfg.Config.Current().Room.RevocationS)*time.Second, auth.MaxLifetime)
}

// revokeAbsent revokes the tokens that were issued before revoke_token_ts. Without it, the tokens of the last minute stay
// valid, because a backend may remove an earlier session of the participant whom it is admitting.
func (r routes) revokeAbsent(q *livekit.RoomParticipantIdentity) error {
	now := r.service.mesh.Cluster().AgreedNow()
	before, err := room.RevokeBefore(q, now)
	if err == nil {
		err = r.service.cfg.Revocations.CheckQuota(q.Room, q.Identity)
	}
	if err == nil {
		env{r.service}.RevokeTokens(auth.Unseen(q.Room, q.Identity, now), cmp.Or(before, now.Add(-auth.Leeway)))
	}
	return err
}

// forwardParticipant responds once this node knows the destination room, which the participant's node may just have
// created. The backend's next call would otherwise find no such room.
func (r routes) forwardParticipant(
	ctx context.Context, q *livekit.ForwardParticipantRequest,
) (*livekit.ForwardParticipantResponse, error) {
	out := new(livekit.ForwardParticipantResponse)
	err := r.callOccupied(ctx, q.Room, forwardParticipant.with(q, out))
	if err == nil && r.service.mesh.Quorum() {
		r.service.mesh.CatchUp(ctx) // the call has succeeded even if this node stays behind
	}
	return out, err
}

func (r routes) sendData(ctx context.Context, q *livekit.SendDataRequest) (*livekit.SendDataResponse, error) {
	record, err := r.record(ctx, q.Room)
	if err != nil {
		return nil, err
	}
	out := new(livekit.SendDataResponse)
	open, err := r.forward(ctx, record, sendData.with(q, out))
	if err == nil && !open { // it succeeds for an empty room, so the caller would not notice an outdated record
		_, err = r.forwardTo(ctx, r.unlistedNodes(ctx, record), record, sendData.with(q, out))
	}
	return out, err
}

func (r routes) performRPC(ctx context.Context, q *livekit.PerformRpcRequest) (*livekit.PerformRpcResponse, error) {
	out := new(livekit.PerformRpcResponse)
	err := r.callOccupied(ctx, q.Room, performRPC.with(q, out))
	if status.Code(err) == codes.DeadlineExceeded { // the caller's deadline expired
		err = status.Error(codes.Aborted, "RpcError 1502: Response timeout")
	}
	return out, err
}
