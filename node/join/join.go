package join

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/limits/rejection"
	"maille/node/rooms"
	"maille/node/signal"
	"maille/node/telemetry/traces"
	"maille/placement"
	"maille/placement/state"
)

// Join implements signal.Host. It asks placement which node should serve the participant, and opens the session on that
// node. If that node is unreachable or overloaded, Join asks for another one.
func (s *Service) Join(ctx context.Context, j *signal.Join) (signal.Session, error) {
	j.AddrVerified = s.addrVerified(j)
	session, err := s.join(ctx, j)
	// If joins may create the room, only its deletion can make it missing, and the leader may know that before this node.
	if sid := formerRoom(j); errors.Is(err, signal.ErrRoomMissing) && sid != "" && (s.rooms.Deleted(sid) || s.rooms.AutoCreates(j.Room)) {
		return s.answerDeleted(ctx, j)
	}
	return session, err
}

func (s *Service) join(ctx context.Context, j *signal.Join) (signal.Session, error) {
	if err := s.checkToken(ctx, j); err != nil {
		return nil, err
	}
	if !s.limiter.Take(j.Room+"\x00"+j.Identity, time.Now()) {
		s.cfg.Refused.Add(rejection.Session)
		return nil, &signal.Error{Status: http.StatusTooManyRequests, Text: "this participant is joining too often; retry in a few seconds"}
	}
	if err := s.rooms.CheckSettings(j.Room, rooms.TokenConfiguration(j.Claims)); err != nil {
		return nil, err
	}
	if j.Reconnect {
		session, err := s.resume(ctx, j)
		return s.withHandover(j, session), err
	}
	if err := s.checkLoad(j); err != nil {
		return nil, err
	}
	var avoid []string
	for failures, refused := 0, false; ; {
		a, err := s.placeReachable(ctx, j, avoid)
		if refused && (errors.Is(err, placement.ErrNoNode) || errors.Is(err, placement.ErrRegionNotAllowed)) {
			return nil, errOverloaded
		}
		if err != nil {
			return nil, placementError(err)
		}
		session, err := s.openSession(ctx, j, a, false)
		if err == nil {
			return session, nil
		}
		if !s.rooms.Deleted(a.Sid) { // otherwise the node is healthy, and can serve the next room of that name
			avoid = append(avoid, a.Node)
		}
		if errors.Is(err, errOverloaded) && ctx.Err() == nil {
			avoid, refused = append(avoid, s.rooms.Overloaded(j.Room)...), true
			continue
		}
		s.log.WarnContext(ctx, "media node failed to accept a participant", "room", j.Room, "media_node", a.Node, "err", err)
		if failures++; failures > maxAvoid || ctx.Err() != nil {
			return nil, signal.Unavailable("the node that serves this room is unreachable; retry", err)
		}
	}
}

// errOverloaded is a node's refusal of a new participant. It reaches the client only if no other node accepts the join.
var errOverloaded = signal.Unavailable(status.Convert(rooms.ErrOverloaded).Message(), nil)

// isNew reports whether an overloaded node may refuse a join. It never refuses a participant who was just in a meeting.
func isNew(j *signal.Join) bool { return !j.Reconnect && !j.Claims.Returning(time.Now()) }

// checkLoad rejects a new participant whom no node would admit.
func (s *Service) checkLoad(j *signal.Join) error {
	if isNew(j) && s.rooms.CheckLoad(s.request(j, nil)) != nil {
		return errOverloaded
	}
	return nil
}

// One participant may join or resume joinRate times a second through this node, in bursts of up to joinBurst. Each join
// costs two peer connections and an update to everyone in the room. Clients on a bad network retry about five times in
// five seconds.
const (
	joinRate  = 1
	joinBurst = 10
	// maxLimited is the number of participants that the rate limiter tracks individually. It equals the default session
	// limit.
	maxLimited = signal.DefaultMaxSessions
)

// maxAvoid limits how many failed nodes one join skips, because livekit-client waits only 15 s.
const maxAvoid = 2

// openSession opens the session on the assigned node. A resume fails with a *redirect if that node does not serve the
// participant, unless takeOver is set. With takeOver, the node adopts a participant whose previous node has failed or
// has asked it to move.
func (s *Service) openSession(ctx context.Context, j *signal.Join, a placement.Assignment, takeOver bool) (signal.Session, error) {
	if s.rooms.Deleted(formerRoom(j)) {
		return s.answerDeleted(ctx, j)
	}
	if j.Reconnect {
		s.mesh.ProbeQuiet(state.ServingNodes(a.Record)) // the client may be resuming because one of these nodes failed
	}
	if a.Node == s.self {
		if isNew(j) && s.rooms.Admit(ctx, a.Record) != nil {
			return nil, errOverloaded
		}
		if !j.Reconnect {
			s.mesh.Placement().KeepOpen(ctx, j.Room)
		}
		if !isNew(j) {
			s.mesh.AwaitFirstLinks(ctx) // the session's record is on another node
		}
		r, err := s.rooms.Open(a.Record)
		if err != nil {
			return nil, err
		}
		if s.mesh.Size() > 1 && !r.Sessions.HasSpace(j.Identity) {
			return nil, errOverloaded
		}
		if token := r.Sessions.Recall(ctx, j); token != "" && !j.Reconnect {
			return s.joinMoved(ctx, j, token)
		}
		if j.Reconnect && !takeOver {
			if err := checkSeat(ctx, r.Sessions, s.self, j); err != nil {
				return nil, err
			}
		}
		s.rooms.RestoreOmitted(ctx, r, j)
		j.TraceID = traces.ID(ctx)
		return traced(ctx, j, r.NewSession(j)), nil
	}
	ctx, cancel := context.WithTimeout(ctx, proxyOpenTimeout)
	defer cancel()
	session, err := s.dialProxy(ctx, a.Node, j, a.Record, takeOver)
	if err != nil {
		return nil, err
	}
	s.log.InfoContext(ctx, "signalling proxied", "room", j.Room, "identity", j.Identity, "media_node", a.Node)
	return session, nil
}

// Validate implements signal.Host.
func (s *Service) Validate(ctx context.Context, j *signal.Join) error {
	if err := s.checkToken(ctx, j); err != nil {
		return err
	}
	if err := s.rooms.CheckSettings(j.Room, rooms.TokenConfiguration(j.Claims)); err != nil {
		return err
	}
	if err := s.rooms.CheckPlace(ctx, s.request(j, nil), creation(j)); err != nil {
		return placementError(err)
	}
	return s.checkLoad(j)
}

// place asks placement for a node, other than those in avoid. If the room does not exist yet,
// placement creates it, unless room.auto_create forbids that. It sets j.Placement.
func (s *Service) place(ctx context.Context, j *signal.Join, avoid []string) (a placement.Assignment, err error) {
	ctx = traces.Start(ctx, "choose node")
	defer func() {
		traces.Describe(ctx, "media_node", a.Node)
		traces.End(ctx, err)
	}()
	req := s.request(j, avoid)
	if record := s.rooms.Unrecorded(j.Room); record != nil && !slices.Contains(avoid, s.self) {
		if allowed := req.Settings.AllowedRegions; !state.Within(record.Settings, allowed) {
			return placement.Assignment{}, placement.Elsewhere(j.Room, allowed)
		}
		j.Placement = signal.PlacedByEntry
		return placement.Assignment{Room: j.Room, Sid: record.Sid, Epoch: record.Epoch, Node: s.self, Region: s.cfg.Config.Region, Record: record}, nil
	}
	req.Region, j.Placement = s.chooseRegion(j, req)
	a, err = s.rooms.Place(ctx, req, creation(j))
	j.Placement = outcome(a, req.Region, j.Placement)
	return a, err
}

// creation lets a token with the roomCreate grant create its room regardless of room.auto_create, as LiveKit's server
// does.
func creation(j *signal.Join) rooms.Creation { return rooms.Creation(j.Claims.Video.RoomCreate) }

// request leaves the region to place, because it does not affect whether a join is possible.
func (s *Service) request(j *signal.Join, avoid []string) placement.Request {
	return placement.Request{
		Room: j.Room, Settings: rooms.Settings(s.cfg.Config.Current().Room, rooms.TokenConfiguration(j.Claims)), Entry: s.self, Avoid: avoid,
		FormerSid:   formerRoom(j),
		Provisional: s.cfg.Config.WithoutQuorum == config.Serve, Resume: j.Reconnect, SkipLeader: j.Reconnect && !s.leaderAvailable(),
	}
}

// placementError converts a placement error into an error for the client. Temporary failures map to HTTP 503, because
// clients do not retry after a 401 or 403.
func placementError(err error) error {
	e, _ := errors.AsType[*placement.Error](err)
	switch {
	case errors.Is(err, placement.ErrNotFound):
		return signal.ErrRoomMissing
	case errors.Is(err, placement.ErrRegionNotAllowed): // temporary: a node in an allowed region may recover
		return signal.Unavailable(e.Message+"; retry", err)
	case errors.Is(err, placement.ErrRegionConflict):
		return &signal.Error{Status: http.StatusBadRequest, Text: e.Message, Err: err}
	case errors.Is(err, placement.ErrFull):
		return signal.Unavailable(e.Message, err)
	case errors.Is(err, placement.ErrNoNode):
		return signal.Unavailable("no node can accept this room at the moment; retry", err)
	case errors.Is(err, placement.ErrNoQuorum):
		return signal.Unavailable("the cluster has no leader to open a new room; retry in a few seconds", err)
	}
	return signal.Unavailable("the room could not be placed; retry", err)
}
