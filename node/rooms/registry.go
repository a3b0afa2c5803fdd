package rooms

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// registry holds the rooms that are open on this node.
type registry struct {
	env   room.Env
	log   *slog.Logger
	peers func() []string // returns the nodes with a working link
	// deleted reports whether a SID has a tombstone.
	deleted func(sid string) bool

	mu   sync.Mutex         // guards the fields below
	open map[string]*served // by name
	// unsettled holds the names of the rooms that have not matched their record in the Raft state yet, because they are
	// new or provisional. placed checks them even if their record is unchanged.
	unsettled map[string]bool
	crashes   map[string]crash // by room name
	closed    bool

	closing sync.WaitGroup // rooms that are being closed
}

// served is a room on this node.
type served struct {
	room *room.Room
	// regions lists the regions that were allowed when the room opened on this node. Empty means all regions.
	regions []string
	// recorded is true if the Raft state has ever contained a record of the room. Only then does a missing record mean
	// that the room was closed.
	recorded bool
	// unlisted is true if the leader does not count this node's participants: it has removed the node from the room, or
	// the assignment is not committed.
	unlisted bool
	// detachedFrom is the epoch at which the room timed out while this node was unlisted, or 0. lastSettings holds its
	// settings at that time, if known.
	detachedFrom uint64
	lastSettings *meshpb.RoomSettings
	// closed is true if the room was closed while this node was listed.
	closed bool
}

func newRegistry(env room.Env, peers func() []string, log *slog.Logger) *registry {
	return &registry{
		env: env, peers: peers, log: log, deleted: func(string) bool { return false },
		open: make(map[string]*served), unsettled: make(map[string]bool), crashes: make(map[string]crash),
	}
}

// get returns the room for a placement record, opening it on this node if necessary. If an instance with an older epoch
// is open, get closes it. A provisional instance is merged into the new one instead.
func (rs *registry) get(record *meshpb.Room) (*room.Room, error) { return rs.openRoom(record, false) }

// openRoom implements get. Unless standby is true, it activates a room that is open as a standby.
func (rs *registry) openRoom(record *meshpb.Room, standby bool) (*room.Room, error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.closed {
		return nil, room.ErrClosed
	}
	if region := rs.env.Region(); !state.Allowed(record.Settings, region) {
		return nil, fmt.Errorf("rooms: room %q may not be served in region %s", record.Name, region)
	}
	if rs.deleted(record.Sid) {
		return nil, missingRoom(record.Name)
	}
	s := rs.live(record.Name)
	if s != nil && s.room.Standby() && !standby {
		if s.room.Epoch() == 0 && record.Epoch == 0 && !state.Within(&meshpb.RoomSettings{AllowedRegions: s.regions}, record.GetSettings().GetAllowedRegions()) {
			rs.dropStandby(s.room) // it is for a meeting with another region limit
			s = nil
		} else {
			s.room.Activate()
		}
	}
	if s != nil && s.room.Epoch() >= record.Epoch {
		return s.room, nil
	}
	if s != nil && s.room.Epoch() == 0 && state.Within(record.Settings, s.regions) {
		s.room.Place(record)
		return s.room, nil
	}
	r, err := rs.create(record, standby)
	if err != nil {
		return nil, err
	}
	if s != nil {
		rs.closeLater(s.room, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	s = &served{room: r, regions: record.GetSettings().GetAllowedRegions()}
	rs.open[record.Name], rs.unsettled[record.Name] = s, true
	if standby {
		return r, nil
	}
	rs.log.Info("room opened", "room", record.Name, "epoch", record.Epoch, "sid", record.Sid)
	if record.Epoch == 0 {
		rs.findOthers(s.room)
	}
	return s.room, nil
}

// findOthers makes a provisional room query this node's peers, which may have opened the same room.
func (rs *registry) findOthers(r *room.Room) {
	for _, node := range rs.peers() {
		r.LinkChanged(node)
	}
}

// applied is called for each command in the Raft log, before placed is called with the resulting state.
func (rs *registry) applied(before *state.State, cmd *meshpb.Command) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	self := rs.env.Self()
	switch b := cmd.Body.(type) {
	case *meshpb.Command_OpenRoom:
		if s := rs.open[b.OpenRoom.Name]; s != nil && b.OpenRoom.Node == self {
			s.unlisted = false
		}
	case *meshpb.Command_ServeRoom:
		if s := rs.open[b.ServeRoom.Name]; s != nil && b.ServeRoom.Node == self {
			s.unlisted = false
		}
	case *meshpb.Command_UnserveRoom:
		if s := rs.open[b.UnserveRoom.Name]; s != nil && b.UnserveRoom.Node == self {
			s.unlisted = true
		}
	case *meshpb.Command_CloseRoom:
		if s := rs.open[b.CloseRoom.Name]; s != nil && b.CloseRoom.Epoch == s.room.Epoch() {
			record := before.Room(b.CloseRoom.Name)
			_, listed := state.Serving(record, self)
			s.closed, s.lastSettings = s.closed || listed || !s.unlisted, cmp.Or(record.GetSettings(), s.lastSettings)
		}
	}
}

// follow is like get, but for a record that comes from the Raft state. The room closes when its record is deleted, even
// if that happens before placed has seen the record.
func (rs *registry) follow(record *meshpb.Room) (*room.Room, error) {
	r, err := rs.get(record)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s := rs.open[record.Name]; err == nil && s != nil && s.room == r {
		s.recorded = true
	}
	return r, err
}

// recorded notes that the Raft state contains a room's record. placed alone could miss the record, because the room may
// have opened after the last call to placed, and the record may be deleted before the next call.
func (rs *registry) recorded(record *meshpb.Room) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s := rs.open[record.GetName()]; s != nil && s.room.Epoch() == record.GetEpoch() {
		_, listed := state.Serving(record, rs.env.Self())
		s.recorded, s.unlisted = true, !listed
	}
}

// find returns a room that is open on this node, or nil. Like all, it includes standbys.
func (rs *registry) find(name string) *room.Room {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s := rs.open[name]; s != nil {
		return s.room
	}
	return nil
}

func (rs *registry) all() []*room.Room {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	var out []*room.Room
	for _, name := range slices.Sorted(maps.Keys(rs.open)) {
		out = append(out, rs.open[name].room)
	}
	return out
}

// changedRooms returns the names of the rooms whose records differ between two states.
func changedRooms(old, next *state.State) (names []string) {
	for before, after := range next.ChangedRooms(old) {
		names = append(names, cmp.Or(before, after).Name)
	}
	return names
}

// placed is called when the Raft state changes, with the names of the changed records. It passes those rooms their
// record, and closes the ones that no longer have one. Room.Place can block on a busy room, so it is called without
// holding the lock.
func (rs *registry) placed(lookup func(name string) *meshpb.Room, changed []string) {
	for r, record := range rs.records(lookup, changed) {
		r.Place(record)
	}
}

// records returns the changed and unsettled rooms with their records, and closes those that no longer have a record.
func (rs *registry) records(lookup func(name string) *meshpb.Room, changed []string) map[*room.Room]*meshpb.Room {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	due := rs.unsettled
	rs.unsettled = make(map[string]bool)
	for _, name := range changed {
		due[name] = true
	}
	out := make(map[*room.Room]*meshpb.Room)
	for name := range due {
		s := rs.live(name)
		if s == nil {
			continue
		}
		record := lookup(name)
		if record == nil || record.Epoch != s.room.Epoch() {
			rs.unsettled[name] = true
		}
		// The local room can merge into the recorded instance only if that instance is restricted to regions that both
		// of them allow.
		fits := state.Allowed(record.GetSettings(), rs.env.Region()) && (record == nil || state.Within(record.Settings, s.regions))
		switch {
		case record != nil && (record.Epoch == s.room.Epoch() || s.room.Epoch() == 0 && fits):
			s.recorded = true
			out[s.room] = record
		case !s.recorded && !s.closed && (record == nil || record.Epoch < s.room.Epoch()):
			// The room is not in the Raft state yet.
		case !s.closed && fits && !s.room.Standby():
			// The room was closed while this node was partitioned. Keep its participants connected.
			s.recorded, s.unlisted = record != nil, false
			s.detachedFrom = max(s.detachedFrom, s.room.Epoch())
			s.room.Detach()
			rs.findOthers(s.room)
			if record != nil {
				out[s.room] = record
			}
		default:
			delete(rs.open, name)
			rs.log.Info("room closed", "room", name, "epoch", s.room.Epoch(), "standby", s.room.Standby())
			reason, action := livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT
			if record != nil && !s.closed { // the room still exists, but this node must not serve it
				reason, action = livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT
			}
			rs.closeLater(s.room, reason, action)
		}
	}
	return out
}

// provisionalRooms returns the rooms that have no epoch.
func (rs *registry) provisionalRooms() (out []*room.Room) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(rs.unsettled)) {
		switch s := rs.open[name]; {
		case s == nil:
			delete(rs.unsettled, name)
		case s.room.Epoch() == 0 && !s.room.Standby():
			out = append(out, s.room)
		}
	}
	return out
}

// detached reports whether a provisional room has timed out in Raft, and returns its last committed settings, or nil. The
// room itself misses updates that this node applies together with the closing.
func (rs *registry) detached(r *room.Room) (bool, *meshpb.RoomSettings) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s := rs.open[r.Name()]; s != nil && s.room == r {
		return s.detachedFrom > 0, s.lastSettings
	}
	return false, nil
}

// provisionalEmptyTimeout is how long a room that was opened without a quorum may stay empty. The delay gives its first
// participant time to connect.
const provisionalEmptyTimeout = 30 * time.Second

// provisional returns the records of the rooms that are not in the Raft state yet, because this node opened them
// without a quorum. It closes any such rooms that are empty. A room that joins cannot reopen waits for its first
// participant for its own empty timeout.
func (rs *registry) provisional(autoCreates func(room string) bool) []*meshpb.Room {
	var out []*meshpb.Room
	for _, r := range rs.provisionalRooms() {
		here, timeout := r.Report(), provisionalEmptyTimeout
		if !here.Visited && !autoCreates(r.Name()) {
			timeout = max(timeout, time.Duration(r.Record().GetSettings().GetEmptyTimeoutS())*time.Second)
		}
		detached, settings := rs.detached(r)
		if here.Participants > 0 || !detached && here.EmptyForMs < timeout.Milliseconds() {
			if record := proto.CloneOf(r.Record()); record != nil {
				record.Settings = cmp.Or(settings, record.Settings)
				out = append(out, record)
			}
			continue
		}
		rs.mu.Lock()
		if s := rs.open[r.Name()]; s != nil && s.room == r {
			delete(rs.open, r.Name())
			rs.closeLater(r, livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_RECONNECT)
		}
		rs.mu.Unlock()
	}
	return out
}

// close closes every room and sends its clients a LeaveRequest with the given action.
func (rs *registry) close(reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	rs.mu.Lock()
	rs.closed = true
	for _, s := range rs.open {
		rs.closeLater(s.room, reason, action)
	}
	clear(rs.open)
	rs.mu.Unlock()
	rs.closing.Wait()
}

// closeLater closes a room in the background. The caller holds mu.
func (rs *registry) closeLater(r *room.Room, reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	rs.env.Faults().Unit(fault.Room, nil, "room", r.Name()).Go(&rs.closing, func() { r.Close(reason, action) })
}
