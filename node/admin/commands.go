package admin

import (
	"context"
	"errors"
	"log/slog"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/placement"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// Drain starts or ends a drain. It does not wait for the clients to move.
func (s *Service) Drain(ctx context.Context, req *adminpb.DrainRequest) (*adminpb.DrainResponse, error) {
	if s.isRemote(req.Node) {
		return forward(ctx, s, req.Node, func(ctx context.Context, c meshrpc.AdminClient) (*adminpb.DrainResponse, error) {
			return c.Drain(ctx, &adminpb.DrainRequest{Undrain: req.Undrain})
		})
	}
	out := &adminpb.DrainResponse{Node: s.self}
	s.cfg.ScaleIn.SetDrained(!req.Undrain)
	if req.Undrain {
		if err := s.cfg.Drain.Undo(ctx); err != nil {
			return nil, status.Errorf(codes.FailedPrecondition, "the cluster did not commit that %s is serving: %v; retry when it has a leader", s.self, err)
		}
	} else {
		select {
		case <-s.cfg.Drain.Start():
			out.Ended = true
		default:
		}
	}
	backlog := s.cfg.Blobs.Backlog() // a recording can end after the drain
	out.Ended = out.Ended && backlog.Copying == 0
	out.Participants, out.Files = uint32(s.cfg.Rooms.Clients()), uint32(backlog.Total())
	return out, nil
}

// Remove records that a node has left. The leader then removes it from the rooms and from the Raft servers.
func (s *Service) Remove(ctx context.Context, req *adminpb.RemoveRequest) (*adminpb.RemoveResponse, error) {
	if m, ok := s.mesh.Members().Node(req.Node); ok && m.State != view.Left {
		return nil, status.Errorf(codes.FailedPrecondition, "%s is still running; stop it first", req.Node)
	}
	record := s.mesh.State().Node(req.Node)
	if record == nil {
		if region, stopped := s.cfg.ScaleIn.Region(req.Node); stopped {
			return new(adminpb.RemoveResponse), s.cfg.ScaleIn.Removed(req.Node, region)
		}
		return nil, status.Errorf(codes.NotFound, "no node named %q", req.Node)
	}
	err := s.submit(ctx, &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
		Node: record.Name, Incarnation: record.Incarnation, Region: record.Region, State: meshpb.NodeState_NODE_STATE_LEFT,
	}}})
	if err != nil {
		return nil, err
	}
	return new(adminpb.RemoveResponse), s.cfg.ScaleIn.Removed(record.Name, record.Region)
}

// CloseRoom closes a room on all nodes.
func (s *Service) CloseRoom(ctx context.Context, req *adminpb.CloseRoomRequest) (*adminpb.CloseRoomResponse, error) {
	record := s.mesh.State().Room(req.Room)
	if record == nil {
		return nil, status.Errorf(codes.NotFound, "no room named %q", req.Room)
	}
	err := s.cfg.Rooms.Delete(ctx, record)
	if err != nil && status.Code(err) != codes.NotFound {
		err = status.Errorf(codes.FailedPrecondition, "the cluster did not commit the change: %s", status.Convert(err).Message())
	}
	return new(adminpb.CloseRoomResponse), err
}

func (s *Service) submit(ctx context.Context, cmd *meshpb.Command) error {
	_, err := s.mesh.Submit(ctx, cmd)
	if e, ok := errors.AsType[*placement.Error](err); ok && e.Kind == meshpb.Error_NOT_FOUND {
		return status.Error(codes.NotFound, e.Message) // this node's state was stale
	}
	if err != nil {
		return status.Errorf(codes.FailedPrecondition, "the cluster did not commit the change: %v", err)
	}
	return nil
}

// MoveRoom starts migrating a room's clients from one node to other nodes.
func (s *Service) MoveRoom(ctx context.Context, req *adminpb.MoveRoomRequest) (*adminpb.MoveRoomResponse, error) {
	if s.isRemote(req.Node) {
		return forward(ctx, s, req.Node, func(ctx context.Context, c meshrpc.AdminClient) (*adminpb.MoveRoomResponse, error) {
			return c.MoveRoom(ctx, &adminpb.MoveRoomRequest{Room: req.Room})
		})
	}
	r := s.cfg.Rooms.Find(req.Room)
	if r == nil {
		return nil, status.Errorf(codes.NotFound, "no room named %q on %s", req.Room, s.self)
	}
	if !s.mesh.OthersServing() {
		return nil, status.Error(codes.FailedPrecondition, "no other node accepts clients")
	}
	out := &adminpb.MoveRoomResponse{Asked: r.Report().Participants}
	s.cfg.Rooms.MoveRoom(r)
	return out, nil
}

// SetLogLevel changes a node's log level until it restarts.
func (s *Service) SetLogLevel(ctx context.Context, req *adminpb.SetLogLevelRequest) (*adminpb.SetLogLevelResponse, error) {
	if s.isRemote(req.Node) {
		return forward(ctx, s, req.Node, func(ctx context.Context, c meshrpc.AdminClient) (*adminpb.SetLogLevelResponse, error) {
			return c.SetLogLevel(ctx, &adminpb.SetLogLevelRequest{Level: req.Level})
		})
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(req.Level)); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "unknown log level %q; use debug, info, warn or error", req.Level)
	}
	if s.cfg.LogLevel == nil {
		return nil, status.Error(codes.FailedPrecondition, "this node's log level cannot be changed")
	}
	s.cfg.LogLevel.Set(level)
	s.cfg.Log.Info("log level", "now", level.String())
	return new(adminpb.SetLogLevelResponse), nil
}
