package join

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"maille/node/config"
	"maille/node/rooms"
	"maille/node/signal"
	"maille/node/telemetry/traces"
	"maille/placement"
	"maille/placement/state"
)

// place asks placement for a node, other than those in avoid. If the room does not exist yet,
// placement creates it, unless room.auto_create forbids that. It sets j.Placement.
func (s *Service) place(ctx context.Context, j resolved, avoid []string) (a placement.Assignment, err error) {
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
		return placement.Assignment{
			Room: j.Room, Sid: record.Sid, Epoch: record.Epoch, Node: s.self, Region: s.cfg.Config.Region,
			Record: record,
		}, nil
	}
	req.Region, j.Placement = s.chooseRegion(j.Join, req)
	a, err = s.rooms.Place(ctx, req, creation(j.Join))
	j.Placement = outcome(a, req.Region, j.Placement)
	return a, err
}

// creation lets a token with the roomCreate grant create its room regardless of room.auto_create, as LiveKit's server
// does.
func creation(j *signal.Join) rooms.Creation { return rooms.Creation(j.Claims.Video.RoomCreate) }

// request leaves the region to place, because it does not affect whether a join is possible.
func (s *Service) request(j resolved, avoid []string) placement.Request {
	return placement.Request{
		Room: j.Room, Settings: j.settings, Entry: s.self, Avoid: avoid,
		FormerSid:   formerRoom(j.Join),
		Provisional: s.cfg.Config.WithoutQuorum == config.Serve, Resume: j.Reconnect, SkipLeader: j.Reconnect &&
			!s.leaderAvailable(),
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
