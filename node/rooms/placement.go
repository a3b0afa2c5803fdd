package rooms

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/room"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Reports implements cluster.RoomHost.
func (s *Service) Reports() (out []*meshpb.RoomReport) {
	for _, r := range s.All() {
		out = append(out, r.Report())
	}
	return out
}

// Provisional implements cluster.RoomHost.
func (s *Service) Provisional() []*meshpb.Room { return s.open.provisional() }

// Applied implements cluster.RoomHost.
func (s *Service) Applied(cmd *meshpb.Command) { s.open.applied(cmd) }

// Create implements feature.Rooms. Placement assigns the room to a node. That node reports the room as empty, so the
// room closes after its timeout if no one joins.
func (s *Service) Create(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error) {
	if err := s.CheckSettings(name, c); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	cfg := s.cfg.Config
	at, err := s.mesh.Placement().Join(ctx, placement.Request{Room: name, Region: cfg.Region, Settings: Settings(cfg.Room, c), Entry: cfg.Name})
	return at.Record, placement.Status(err)
}

// Unrecorded returns the record of a room that is open on this node but cannot be in this node's Raft state yet,
// because the room is provisional or this node learned about it only from another node. For any other room it returns
// nil.
func (s *Service) Unrecorded(name string) *meshpb.Room {
	r := s.Find(name)
	if r == nil || s.mesh.State().Room(name) != nil || r.Epoch() > 0 && s.mesh.Quorum() {
		return nil
	}
	return r.Record()
}

// serveHere opens a room on this node, even if placement would choose another. It creates the room if necessary.
func (s *Service) serveHere(ctx context.Context, name string, settings *meshpb.RoomSettings) (*room.Room, error) {
	cfg := s.cfg.Config
	record := s.Unrecorded(name)
	if record == nil {
		at, err := s.mesh.Placement().Join(ctx, placement.Request{
			Room: name, Region: cfg.Region, Settings: settings, Entry: cfg.Name, Provisional: cfg.WithoutQuorum == config.Serve,
		})
		if err != nil {
			return nil, placement.Status(err)
		}
		record = at.Record
	}
	if _, serves := state.Serving(record, cfg.Name); !serves {
		res, err := s.mesh.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{
			Name: record.Name, Epoch: record.Epoch, Region: cfg.Region, Node: cfg.Name,
		}}})
		if err != nil {
			return nil, placement.Status(err)
		}
		record = res.Room
	}
	r, err := s.open.get(record)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return r, nil
}
