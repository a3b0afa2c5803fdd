package rooms

import (
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/room"
	"maille/node/store"
	"maille/placement"
	"maille/placement/state"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
)

// StateUsage returns how much of the Raft state's budget is used by all rooms, and by the large ones among them.
func (s *Service) StateUsage() []store.Usage {
	st := s.mesh.State()
	used := st.Usage()
	return []store.Usage{
		{Kind: store.Kind{Name: "rooms", Prefix: "rooms/", MaxEntries: state.MaxRooms, MaxBytes: state.Budget}, Entries: st.NumRooms(), Bytes: used.Bytes},
		{
			Kind:    store.Kind{Name: "rooms with large metadata or settings", Prefix: "large_rooms/", MaxEntries: state.MaxRooms, MaxBytes: state.LargeBudget},
			Entries: used.LargeRooms, Bytes: used.LargeBytes,
		},
	}
}

// nearlyFull is the fraction of a budget at which `maille status` warns. It equals the threshold of the alert.
const nearlyFull = 0.8

// Problems reports the budgets that are nearly used up, and configured limits that the node cannot apply.
func (s *Service) Problems() (out []*adminpb.Problem) {
	out = excessiveLimits(s.cfg.Config)
	for _, u := range s.StateUsage() {
		if used := max(float64(u.Bytes)/float64(u.MaxBytes), float64(u.Entries)/float64(u.MaxEntries)); used >= nearlyFull {
			out = append(out, &adminpb.Problem{
				Text: fmt.Sprintf("%s use %.0f%% of their quota: %d rooms, %s of %s",
					u.Name, used*100, u.Entries, humanize.IBytes(uint64(u.Bytes)), humanize.IBytes(uint64(u.MaxBytes))),
				Next: "further such rooms are refused at 100%; close those that are no longer needed:  maille room close ROOM",
			})
		}
	}
	return out
}

// Every metadata update writes all of a room's settings to the Raft log of every node, so each room's updates are
// rate-limited by size on the node that receives the API call. The burst fits two updates of the largest settings.
const (
	updateRate  = 256 << 10 // bytes per second
	updateBurst = 4 << 20
	// minUpdateCost is the minimum charge for an update, because even a small one costs a disk sync on every node.
	minUpdateCost = 8 << 10
)

// chargeUpdate charges a metadata update of size bytes to a room, or returns a ResourceExhausted error.
func (s *Service) chargeUpdate(room string, size int, now time.Time) error {
	if !s.updates.TakeN(room, max(size, minUpdateCost), now) {
		return status.Errorf(codes.ResourceExhausted, "the metadata of room %q is updated too often; retry in a few seconds", room)
	}
	return nil
}

// openings tracks the rooms that this node is creating, so that a burst of joins cannot exceed a scope's max_rooms.
type openings struct {
	mu       sync.Mutex            // guards the fields below, and makes counting and reserving one step
	scopes   config.Scopes         // those by which the rooms are counted
	byName   map[string]int        // number of requests in progress
	counted  *state.State          // the state that recorded describes
	recorded map[*config.Scope]int // number of rooms
}

func newOpenings(scopes config.Scopes) *openings {
	return &openings{scopes: scopes, byName: make(map[string]int), counted: state.New(), recorded: make(map[*config.Scope]int)}
}

// use discards the counts if a reload has replaced the scopes, which must not be empty. The caller holds mu.
func (o *openings) use(scopes config.Scopes) {
	if len(o.scopes) == 0 || &o.scopes[0] != &scopes[0] {
		o.scopes, o.counted = scopes, state.New()
		clear(o.recorded)
	}
}

// follow keeps the counts current, so that they do not hold on to an old state.
func (o *openings) follow(st *state.State) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.count(st)
}

// count updates recorded. The caller holds mu.
func (o *openings) count(st *state.State) {
	for before, after := range st.ChangedRooms(o.counted) {
		switch {
		case before == nil:
			o.recorded[o.scopes.OfRoom(after.Name)]++
		case after == nil:
			o.recorded[o.scopes.OfRoom(before.Name)]--
		}
	}
	o.counted = st
}

// fits reports whether a scope has space for a room. Its recorded and provisional rooms count, and those being created.
// The caller holds mu.
func (o *openings) fits(scope *config.Scope, name string, st *state.State, provisional []*room.Room) bool {
	o.count(st)
	unrecorded := make(map[string]bool)
	add := func(name string) {
		if o.scopes.OfRoom(name) == scope && st.Room(name) == nil {
			unrecorded[name] = true
		}
	}
	for _, r := range provisional {
		add(r.Name())
	}
	for name := range o.byName {
		add(name)
	}
	return st.Room(name) != nil || unrecorded[name] || o.recorded[scope]+len(unrecorded) < int(scope.MaxRooms)
}

// reserve counts a room towards its scope's max_rooms until release is called. It returns a *placement.Error if the room
// is new and the scope has no space for it.
func (s *Service) reserve(name string) (release func(), err error) {
	scopes := s.cfg.Config.Current().Scopes
	scope := scopes.OfRoom(name)
	if scope == nil || scope.MaxRooms == 0 || s.exists(name) {
		return func() {}, nil
	}
	o := s.opening
	o.mu.Lock()
	defer o.mu.Unlock()
	o.use(scopes)
	if !o.fits(scope, name, s.mesh.State(), s.open.provisionalRooms()) {
		return nil, &placement.Error{
			Kind: meshpb.Error_FULL, Message: fmt.Sprintf("scope %q has reached its limit of %d rooms; retry when one has closed", scope.Name, scope.MaxRooms),
		}
	}
	o.byName[name]++
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.byName[name]--; o.byName[name] == 0 {
			delete(o.byName, name)
		}
	}, nil
}

// Fits reports whether a room is open, or its scope has space for it now.
func (s *Service) Fits(name string) bool {
	release, err := s.reserve(name)
	if err == nil {
		release()
	}
	return err == nil
}

// exists reports whether a room is in the Raft state or open on this node.
func (s *Service) exists(name string) bool {
	return s.mesh.State().Room(name) != nil || s.Find(name) != nil
}
