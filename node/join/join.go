package join

import (
	"context"
	"errors"
	"net/http"
	"time"

	"google.golang.org/grpc/status"

	"maille/node/limits/rejection"
	"maille/node/quality/label"
	"maille/node/rooms"
	"maille/node/signal"
	"maille/placement"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Join implements signal.Host. It asks placement which node should serve the participant, and opens the session on that
// node. If that node is unreachable or overloaded, Join asks for another one.
func (s *Service) Join(ctx context.Context, j *signal.Join) (signal.Session, error) {
	j.AddrVerified = s.addrVerified(j)
	label.Assign(&s.cfg.Config, j, "")
	session, err := s.join(ctx, j)
	if s.meansDeleted(j, err) {
		return s.answerDeleted(ctx, j)
	}
	return session, err
}

// join is the sequence of stages on the entry node.
func (s *Service) join(ctx context.Context, j *signal.Join) (signal.Session, error) {
	if err := s.checkToken(ctx, j); err != nil {
		return nil, err
	}
	if err := s.limitRate(j); err != nil {
		return nil, err
	}
	if s.cfg.Meetings.Redirects(j) {
		return s.joinElsewhere(ctx, j)
	}
	q := s.resolveSettings(j)
	if err := s.rooms.CheckSettings(j.Room, q.configuration); err != nil {
		return nil, err
	}
	if j.Reconnect {
		session, err := s.resume(ctx, q)
		return s.withHandover(j, session), err
	}
	if err := s.checkLoad(q); err != nil {
		return nil, err
	}
	return s.placeAndOpen(ctx, q)
}

func (s *Service) limitRate(j *signal.Join) error {
	allowed := s.limiter.Take(j.Room+"\x00"+j.Identity, time.Now())
	if allowed {
		return nil
	}
	s.cfg.Refused.Add(rejection.Session)
	return &signal.Error{
		Status: http.StatusTooManyRequests, Text: "this participant is joining too often; retry in a few seconds",
	}
}

// resolved is a join with the settings that it asks for. They apply if it creates the room. An existing room must only
// be within their regions. All later stages share them, and must not modify them.
type resolved struct {
	*signal.Join
	configuration *livekit.RoomConfiguration // from the token
	settings      *meshpb.RoomSettings       // the same, with the preset and the node's defaults
}

func (s *Service) resolveSettings(j *signal.Join) resolved {
	c := rooms.TokenConfiguration(j.Claims)
	return resolved{j, c, rooms.Settings(s.cfg.Config.Current().Room, c)}
}

// placeAndOpen tries the nodes that placement chooses until one accepts the participant.
func (s *Service) placeAndOpen(ctx context.Context, j resolved) (signal.Session, error) {
	var avoid []string
	for failures, refused := 0, false; ; {
		a, err := s.placeReachable(ctx, j, avoid)
		if refused && (errors.Is(err, placement.ErrNoNode) || errors.Is(err, placement.ErrRegionNotAllowed)) {
			return nil, errOverloaded
		}
		if err != nil {
			return nil, placementError(err)
		}
		session, err := s.openSession(ctx, j.Join, a, false)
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
		failures++
		if failures > maxAvoid || ctx.Err() != nil {
			return nil, signal.Unavailable("the node that serves this room is unreachable; retry", err)
		}
	}
}

// errOverloaded is a node's refusal of a new participant. It reaches the client only if no other node accepts the join.
var errOverloaded = signal.Unavailable(status.Convert(rooms.ErrOverloaded).Message(), nil)

// isNew reports whether an overloaded node may refuse a join. It never refuses a participant who was just in a meeting.
func isNew(j *signal.Join) bool { return !j.Reconnect && !j.Claims.Returning(time.Now()) }

// checkLoad rejects a new participant whom no node would admit.
func (s *Service) checkLoad(j resolved) error {
	if isNew(j.Join) && s.rooms.CheckLoad(s.request(j, nil)) != nil {
		return errOverloaded
	}
	return nil
}

// One participant may join or resume joinRate times a second through this node, in bursts of up to joinBurst. Each join
// costs up to two peer connections and an update to everyone in the room. Clients on a bad network retry about five
// times in five seconds.
const (
	joinRate  = 1
	joinBurst = 10
	// maxLimited is the number of participants that the rate limiter tracks individually. It equals the default session
	// limit.
	maxLimited = signal.DefaultMaxSessions
)

// maxAvoid limits how many failed nodes one join skips, because livekit-client waits only 15 s.
const maxAvoid = 2

// Validate implements signal.Validator.
func (s *Service) Validate(ctx context.Context, j *signal.Join) error {
	if err := s.checkToken(ctx, j); err != nil {
		return err
	}
	q := s.resolveSettings(j)
	if err := s.rooms.CheckSettings(j.Room, q.configuration); err != nil {
		return err
	}
	if err := s.rooms.CheckPlace(ctx, s.request(q, nil), creation(j)); err != nil {
		return s.validateDeleted(j, placementError(err))
	}
	return s.checkLoad(q)
}
