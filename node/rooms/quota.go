package rooms

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/store"
	"maille/placement"
	"maille/placement/state"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
	"maille/relay/leaky"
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
	// updateSweepInterval is how often idle rooms are forgotten. A full bucket drains in that time.
	updateSweepInterval = updateBurst / updateRate * time.Second
)

// updateLimiter limits the rate of metadata updates. It is safe for concurrent use.
type updateLimiter struct {
	mu      sync.Mutex              // guards the fields below
	buckets map[string]leaky.Bucket // by room
	swept   time.Time
}

// take charges an update of size bytes to a room, or returns a ResourceExhausted error.
func (l *updateLimiter) take(room string, size int, now time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.buckets == nil {
		l.buckets = make(map[string]leaky.Bucket)
	}
	if now.Sub(l.swept) > updateSweepInterval {
		l.swept = now
		maps.DeleteFunc(l.buckets, func(_ string, b leaky.Bucket) bool { return b.Level(now.UnixNano(), updateRate) == 0 })
	}
	b := l.buckets[room]
	if !b.Take(float64(max(size, minUpdateCost)), now.UnixNano(), updateRate, updateBurst) {
		return status.Errorf(codes.ResourceExhausted, "the metadata of room %q is updated too often; retry in a few seconds", room)
	}
	l.buckets[room] = b
	return nil
}

// openings tracks the rooms that this node is creating, so that a burst of joins cannot exceed a scope's max_rooms.
type openings struct {
	mu     sync.Mutex     // guards byName, and makes counting and reserving one step
	byName map[string]int // number of requests in progress
}

// reserve counts a room towards its scope's max_rooms until release is called. It returns a *placement.Error if the room
// is new and the scope has no space for it.
func (s *Service) reserve(name string) (release func(), err error) {
	scope := s.cfg.Config.Scopes.OfRoom(name)
	if scope == nil || scope.MaxRooms == 0 || s.exists(name) {
		return func() {}, nil
	}
	o := &s.opening
	o.mu.Lock()
	defer o.mu.Unlock()
	if rooms := s.roomsOf(scope); !rooms[name] && len(rooms) >= int(scope.MaxRooms) {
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

// roomsOf returns the names of a scope's rooms: the recorded and provisional ones, and those being created. The caller
// holds opening.mu.
func (s *Service) roomsOf(scope *config.Scope) map[string]bool {
	out := make(map[string]bool)
	add := func(name string) {
		if s.cfg.Config.Scopes.OfRoom(name) == scope {
			out[name] = true
		}
	}
	for record := range s.mesh.State().Rooms() {
		add(record.Name)
	}
	for _, r := range s.All() {
		if r.Epoch() == 0 {
			add(r.Name())
		}
	}
	for name := range s.opening.byName {
		add(name)
	}
	return out
}

// exists reports whether a room is in the Raft state or open on this node.
func (s *Service) exists(name string) bool {
	return s.mesh.State().Room(name) != nil || s.Find(name) != nil
}
