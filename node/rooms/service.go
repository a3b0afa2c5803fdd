package rooms

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/mesh/view"
	"maille/node/auth/keys"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/node/quality/connevent"
	"maille/node/room"
	"maille/node/room/delivery"
	"maille/node/room/events"
	"maille/node/rtc"
	"maille/node/store"
	"maille/placement/state"
	linkpb "maille/proto/link"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay/fault"
	"maille/relay/leaky"
)

// Config configures a Service.
type Config struct {
	Config config.Config
	// Version is the server version that clients see.
	Version     string
	Mesh        *cluster.Mesh
	Store       *store.Store
	Engine      *rtc.Engine
	Keyring     *keys.Keyring
	Revocations *keys.Revocations
	Events      *events.Log
	Observe     func(connevent.Event)
	Refused     *rejection.Counts
	Log         *slog.Logger
	Faults      *fault.Monitor
	Overload    *overload.Gate
}

// Service hosts a node's rooms. It implements feature.Rooms and cluster.RoomHost, and is safe for concurrent use.
type Service struct {
	cfg      Config
	mesh     *cluster.Mesh
	log      *slog.Logger
	open     *registry
	omitted  *store.RoomTable[*livekit.ParticipantInfo]
	deleted  *store.Table[*meshpb.Room] // labelled by room name
	visited  *store.Table[*emptypb.Empty]
	changes  *store.RoomTable[*roompb.Tombstone]
	members  atomic.Pointer[view.Snapshot] // see env.members
	updates  leaky.Keyed                   // bytes of metadata updates, by room name
	opening  *openings
	renewals renewals
	searches leaky.Keyed // by room name
	backlogs delivery.Budget
	unwatch  func()
	ctx      context.Context // canceled by Leave
	cancel   context.CancelFunc

	// KeepsOpen reports whether an empty room is still needed. The room need not be open on this node. KeepsOpen can be
	// set until the node starts.
	KeepsOpen func(room string) bool
	// Claim returns a *placement.Error unless this cluster may serve a room. It can be set until the node starts.
	Claim func(ctx context.Context, room string) error

	placing sync.Mutex // ensures that rooms receive their records in order

	mu sync.Mutex // ensures that no goroutine is added to wg after ctx is canceled
	wg sync.WaitGroup
}

// New returns a Service and registers it with the mesh.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, mesh: cfg.Mesh, log: cfg.Log, unwatch: func() {}, opening: newOpenings(cfg.Config.Current().Scopes),
		omitted:  store.NewRoomTable(cfg.Store, omittedKind, omittedQuota, &cfg.Config, roomOfOmitted),
		deleted:  store.NewTable(cfg.Store, deletedKind, func(r *meshpb.Room) []string { return []string{r.Name} }),
		visited:  store.NewTable[*emptypb.Empty](cfg.Store, visitedKind, nil),
		searches: leaky.Keyed{Rate: searchRate, Burst: searchBurst, MaxKeys: maxSearched},
		updates:  leaky.Keyed{Rate: updateRate, Burst: updateBurst, MaxKeys: state.MaxRooms},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.open = newRegistry(env{s}, cfg.Mesh.Peers, cfg.Log)
	s.open.deleted = s.Deleted
	s.KeepsOpen = func(string) bool { return false }
	s.Claim = func(context.Context, string) error { return nil }
	s.deleted.Watch(s.enforceDeletion)
	s.changes = store.NewRoomTable(cfg.Store, changesKind, changesQuota, &cfg.Config,
		func(id string, _ *roompb.Tombstone) string { return roomOfChanges(id) })
	s.changes.Watch(s.changesShared)
	cfg.Mesh.OnMembers(func() { s.members.Store(new(cfg.Mesh.Members())) })
	s.serveCalls()
	for _, p := range excessiveLimits(cfg.Config) {
		s.log.Warn("the node " + p.Text)
	}
	cfg.Mesh.Rooms = s
	cfg.Keyring.OnChange(func() {
		for _, r := range s.All() {
			r.Sessions.KeysChanged()
		}
	})
	cfg.Revocations.WatchCutoffs(s.renewTokens)
	cfg.Revocations.Watch(func(v *linkpb.Revocation) {
		if r := s.Find(v.Room); r != nil {
			r.Sessions.Expel()
		}
	})
	return s
}

// Start starts following the Raft state, until Close is called.
func (s *Service) Start() {
	last := state.New()
	s.unwatch = s.mesh.Watch(func(st *state.State) {
		s.opening.follow(st)
		s.place(changedRooms(last, st))
		last = st
	})
}

// Leave closes all rooms and tells their clients to reconnect, after which placement picks another node for them.
func (s *Service) Leave() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.open.close(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.Leave()
	s.unwatch()
	s.wg.Wait()
	return nil
}

// spawn runs a room's background work in a goroutine that Close waits for, and calls failed if the work panics. It does
// nothing after Leave.
func (s *Service) spawn(r *room.Room, failed, work func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() == nil {
		s.cfg.Faults.Unit(fault.Room, func(error) { failed() }, "room", r.Name()).Go(&s.wg, work)
	}
}

// Find returns a room that is open on this node, or nil. Like All, it ignores standbys.
func (s *Service) Find(name string) *room.Room {
	if r := s.open.find(name); r != nil && !r.Standby() {
		return r
	}
	return nil
}

// All returns the rooms that are open on this node, sorted by name.
func (s *Service) All() []*room.Room { return slices.DeleteFunc(s.open.all(), (*room.Room).Standby) }

// Open returns the room for a placement record, opening it on this node if necessary.
func (s *Service) Open(record *meshpb.Room) (*room.Room, error) {
	if err := s.checkNotClosed(record); err != nil {
		return nil, err
	}
	r, err := s.open.get(record)
	if err == nil {
		s.open.recorded(s.mesh.State().Room(record.Name))
	}
	return r, err
}

// Participants implements feature.Rooms.
func (s *Service) Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	r, err := s.open.follow(record)
	if err != nil {
		return nil, err
	}
	return r.Participants()
}

// Remove implements feature.Rooms.
func (s *Service) Remove(name, identity string) bool {
	r := s.Find(name)
	return r != nil && r.Order(&roompb.Order{Identity: identity, Remove: true})
}

// AddRecorder implements feature.Rooms.
func (s *Service) AddRecorder(record *meshpb.Room, rec room.Recorder) (leave func(), err error) {
	r, err := s.open.get(record)
	if err == nil {
		leave, err = r.AddRecorder(rec)
	}
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return leave, nil
}

// AddCaller implements feature.Rooms.
func (s *Service) AddCaller(ctx context.Context, name string, c *livekit.RoomConfiguration, who *room.Caller) (*room.Call, error) {
	if err := s.CheckSettings(name, c); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if err := s.limits().CheckJoin(name, who.Info.Identity, who.Info.Metadata, who.Info.Attributes); err != nil && !who.Returning {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	r, err := s.serveHere(ctx, name, Settings(s.cfg.Config.Current().Room, c), who.Returning)
	if err != nil {
		return nil, err
	}
	return r.AddCaller(ctx, who)
}
