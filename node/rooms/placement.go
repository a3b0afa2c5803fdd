package rooms

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/room"
	"maille/placement"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Reports implements cluster.RoomHost. It also reports the rooms that KeepsOpen needs although they are not open here:
// those that this node served before a restart and, on the leader, those that have lost all their nodes.
func (s *Service) Reports() (out []*meshpb.RoomReport) {
	open := make(map[string]bool)
	for _, r := range s.All() {
		report := r.Report()
		if s.KeepsOpen(report.Room) {
			report.EmptyForMs = 0
		}
		out, open[report.Room] = append(out, report), true
	}
	st := s.mesh.State()
	records := slices.Collect(st.RoomsOn(s.cfg.Config.Name))
	if s.mesh.IsLeader() {
		records = slices.AppendSeq(records, st.UnservedRooms())
	}
	for _, record := range records {
		if !open[record.Name] && s.KeepsOpen(record.Name) {
			out = append(out, &meshpb.RoomReport{Room: record.Name, Epoch: record.Epoch})
		}
	}
	return out
}

// Provisional implements cluster.RoomHost.
func (s *Service) Provisional() []*meshpb.Room {
	s.place(nil) // a room that opened with an outdated record must not wait for the next Raft command
	return s.open.provisional(s.AutoCreates)
}

// place passes the current records to the changed rooms and to those that are unsettled.
func (s *Service) place(changed []string) {
	s.placing.Lock()
	defer s.placing.Unlock()
	s.open.placed(s.record, changed)
}

// Applied implements cluster.RoomHost.
func (s *Service) Applied(cmd *meshpb.Command) { s.open.applied(s.mesh.State(), cmd) }

// Create implements feature.Rooms.
func (s *Service) Create(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error) {
	return s.create(ctx, name, c, Implicit)
}

// create has placement assign a room to a node. That node reports the room as empty, so the room closes after its
// timeout if no one joins.
func (s *Service) create(ctx context.Context, name string, c *livekit.RoomConfiguration, how Creation) (*meshpb.Room, error) {
	if err := s.CheckSettings(name, c); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	cfg := s.cfg.Config
	req := placement.Request{Room: name, Region: cfg.Region, Settings: Settings(cfg.Current().Room, c), Entry: cfg.Name}
	req.Settings.CreatedByApi = how == Explicit
	// If joins cannot create rooms, meetings start without a quorum only if CreateRoom works without one.
	req.Provisional = how == Explicit && !s.AutoCreates(name) && cfg.WithoutQuorum == config.Serve
	if record := s.Unrecorded(name); req.Provisional && record != nil && state.Within(record.Settings, req.Settings.AllowedRegions) {
		return record, nil
	}
	if !s.exists(name) {
		if err := s.CheckLoad(req); err != nil {
			return nil, err
		}
	}
	at, err := s.Place(ctx, req, how)
	if err != nil || at.Epoch > 0 {
		return at.Record, placement.Status(err)
	}
	if _, err := s.open.get(at.Record); err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return at.Record, nil
}

// Place asks placement for a node that serves a room, and creates the room if necessary. All rooms are created here, so
// that room.auto_create and the quotas of their scope apply. Errors are of type *placement.Error.
func (s *Service) Place(ctx context.Context, req placement.Request, how Creation) (placement.Assignment, error) {
	if err := s.Claim(ctx, req.Room); err != nil {
		return placement.Assignment{}, err
	}
	if record := s.mesh.State().Room(req.Room); record != nil && s.Deleted(record.Sid) {
		req.DeletedSid = record.Sid
		if s.mesh.Quorum() { // the leader may not have the tombstone yet
			_ = s.closeRecord(ctx, record) // Join reports a lost quorum
		}
	}
	req, err := s.requireRoom(ctx, req, how)
	if err != nil {
		return placement.Assignment{}, err
	}
	if !req.Existing {
		release, err := s.reserve(req.Room)
		if err != nil {
			return placement.Assignment{}, err
		}
		defer release()
	}
	return s.mesh.Placement().Join(ctx, s.withScopeLimit(req))
}

// withScopeLimit caps max_participants at the limit of the room's scope.
func (s *Service) withScopeLimit(req placement.Request) placement.Request {
	if scope := s.cfg.Config.Current().Scopes.OfRoom(req.Room); scope != nil && scope.MaxParticipants > 0 {
		req.Settings = proto.CloneOf(req.Settings)
		req.Settings.MaxParticipants = min(cmp.Or(req.Settings.MaxParticipants, scope.MaxParticipants), scope.MaxParticipants)
	}
	return req
}

// CheckPlace returns the error with which Place would fail, based on this node's state.
func (s *Service) CheckPlace(ctx context.Context, req placement.Request, how Creation) error {
	req, err := s.requireRoom(ctx, req, how)
	if err != nil {
		return err
	}
	if err := s.mesh.Placement().Check(req); err != nil || req.Existing || s.exists(req.Room) {
		return err
	}
	release, err := s.reserve(req.Room)
	if err != nil {
		return err
	}
	release()
	if err := s.mesh.State().CheckBudget(req.Room, req.Settings); err != nil {
		return &placement.Error{Kind: meshpb.Error_FULL, Message: err.Error()}
	}
	return nil
}

// Unrecorded returns the record of a room that is open on this node but cannot be in this node's Raft state yet,
// because the room is provisional or this node learned about it only from another node. For any other room it returns
// nil.
func (s *Service) Unrecorded(name string) *meshpb.Room {
	r := s.Find(name)
	if r == nil || s.record(name) != nil || r.Epoch() > 0 && s.mesh.Quorum() {
		return nil
	}
	return r.Record()
}

// serveHere opens a room on this node, even if placement would choose another. It creates the room if necessary and if
// room.auto_create allows. Unless the participant is returning, an overloaded node refuses a room that is not running
// yet.
func (s *Service) serveHere(ctx context.Context, name string, settings *meshpb.RoomSettings, returning bool) (*room.Room, error) {
	cfg := s.cfg.Config
	for _, allowed := range [][]string{settings.AllowedRegions, cfg.AllowedRegions(name), s.mesh.State().Room(name).GetSettings().GetAllowedRegions()} {
		if len(allowed) > 0 && !slices.Contains(allowed, cfg.Region) {
			return nil, status.Errorf(codes.FailedPrecondition, "room %q is restricted to %s, and node %s is in %s", name, strings.Join(allowed, ", "), cfg.Name, cfg.Region)
		}
	}
	if !returning && s.Find(name) == nil && !s.running(s.mesh.State().Room(name)) {
		if err := s.cfg.Overload.Admit(overload.Room); err != nil {
			return nil, err
		}
	}
	record := s.Unrecorded(name)
	if record != nil && !state.Within(record.Settings, settings.AllowedRegions) {
		return nil, placement.Status(placement.Elsewhere(name, settings.AllowedRegions))
	}
	if record == nil {
		at, err := s.Place(ctx, placement.Request{
			Room: name, Region: cfg.Region, Settings: settings, Entry: cfg.Name, Provisional: cfg.WithoutQuorum == config.Serve,
		}, Implicit)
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
	s.mesh.Placement().KeepOpen(ctx, name)
	r, err := s.open.get(record)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return r, nil
}
