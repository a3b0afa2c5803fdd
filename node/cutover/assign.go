package cutover

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/directory"
	"maille/node/signal"
	"maille/node/store"
	"maille/placement"
	cutoverpb "maille/proto/cutover"
	meshpb "maille/proto/mesh"
)

const (
	// confirmInterval is how often a node checks that it has the leader's log.
	confirmInterval = 3 * time.Second
	// currentTimeout is how long such a check counts. It outlasts an election.
	currentTimeout = 10 * time.Second
	// decideTimeout limits the search for a room's side. It fits a question to LiveKit and a Raft write, and leaves half of
	// the 15 s that livekit-client waits.
	decideTimeout = 8 * time.Second

	// lockSpace is the space for store.Tx.Lock.
	lockSpace = "cutover"
)

// confirmation is a time up to which this node has applied the leader's log, on the monotonic clock and on the cluster's.
type confirmation struct{ at, clock time.Time }

func (s *Service) confirm(ctx context.Context) bool {
	c := &confirmation{time.Now(), s.deps.Cluster.AgreedNow()}
	if !s.deps.Raft.Quorum() || !s.catchUp(ctx) || !s.deps.Store.Replayed() {
		return false
	}
	s.confirmed.Store(c)
	return true
}

func (s *Service) current() bool { return time.Since(s.confirmed.Load().at) < currentTimeout }

// assignable is false for the rooms that LiveKit never serves: those of the meeting service, and invalid names.
func assignable(room string) bool {
	_, isMeeting := directory.MeetingID(room)
	return !isMeeting && room != "" && len(room) <= signal.MaxName
}

// know waits for the leader only if this node is not current, and the room is not open on it.
func (s *Service) know(ctx context.Context, room string) knowledge {
	k := knowledge{open: s.rooms.Find(room) != nil}
	k.current = s.current() || !k.open && s.confirm(ctx)
	k.confirmed = s.confirmed.Load().clock
	k.assignment, _ = s.assignments.Get(room) // last, so that it is at least as recent as the confirmation
	return k
}

// access says whether a request can open a room.
type access bool

const (
	reads access = false
	opens access = true
)

// sideOf returns the side of a room. A new room goes to the preferred side or, with noSide, follows the rule. The error
// is a gRPC status that invites a retry.
func (s *Service) sideOf(ctx context.Context, room string, how access, preferred side) (side, error) {
	if !assignable(room) {
		return mailleSide, nil
	}
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	found, err := s.resolve(ctx, room, how, preferred)
	if err != nil {
		s.metrics.refused.Inc()
		return noSide, status.Errorf(codes.Unavailable, "cannot tell which server has room %q: %s", room, status.Convert(err).Message())
	}
	return found, nil
}

var errNoLeader = status.Error(codes.Unavailable, "this node has no contact with the cluster's leader; retry in a few seconds")

func (s *Service) resolve(ctx context.Context, room string, how access, preferred side) (side, error) {
	k := s.know(ctx, room)
	switch k.verdict() {
	case serve:
		return mailleSide, nil
	case forward:
		return livekitSide, nil
	case forwardIfRunning:
		if runs, err := s.livekit.runs(ctx, room); runs || err != nil {
			return livekitSide, err
		}
	case commit:
		if how == opens {
			return s.assign(ctx, room, preferred)
		}
		if k.assignment != nil {
			return k.assignment.Side, nil
		}
		return s.firstSide(ctx, room, preferred)
	}
	return noSide, errNoLeader
}

func (s *Service) firstSide(ctx context.Context, room string, preferred side) (side, error) {
	wanted := cmp.Or(preferred, ruledSide(s.rule(), room, s.deps.Config.ScopeOfRoom(room)))
	runsHere := s.deps.Raft.State().Room(room) != nil || s.rooms.Find(room) != nil
	return firstSide(wanted, runsHere, func() (bool, error) { return s.livekit.runs(ctx, room) })
}

// assign commits the side of a new room, or clears the mark of an existing assignment.
func (s *Service) assign(ctx context.Context, room string, preferred side) (side, error) {
	return store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (side, error) {
		if err := tx.Lock(ctx, lockSpace, room); err != nil {
			return noSide, err
		}
		a, ok := s.assignments.Get(room)
		if ok && a.ReleasingMs == 0 {
			return a.Side, nil
		}
		if !ok {
			first, err := s.firstSide(ctx, room, preferred)
			if err != nil {
				return noSide, err
			}
			a = &cutoverpb.Assignment{Side: first, CreatedMs: s.deps.Cluster.AgreedNow().UnixMilli()}
		}
		a.ReleasingMs = 0
		return a.Side, s.write(ctx, tx, room, a)
	})
}

// write deletes the assignment if a is nil.
func (s *Service) write(ctx context.Context, tx *store.Tx, room string, a *cutoverpb.Assignment) error {
	if a == nil {
		return s.assignments.CommitDeleteIn(ctx, tx, room)
	}
	if _, exists := s.assignments.Encoded(room); !exists { // a full table must not prevent the marks that empty it
		if err := s.assignments.Check(room, room, a); err != nil {
			return err
		}
	}
	return s.assignments.CommitIn(ctx, tx, room, a)
}

// claim implements rooms.Service.Claim.
func (s *Service) claim(ctx context.Context, room string) error {
	switch found, err := s.sideOf(ctx, room, opens, noSide); {
	case err != nil:
		return &placement.Error{Kind: meshpb.Error_NO_QUORUM, Message: status.Convert(err).Message()}
	case found == livekitSide:
		return &placement.Error{Kind: meshpb.Error_REGION_CONFLICT, Message: fmt.Sprintf("room %q is served by LiveKit during the cutover", room)}
	}
	return nil
}
