package placement

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// applyRegionLimits restricts req to the regions that the configuration allows for its room.
func (s *Service) applyRegionLimits(req Request) (Request, error) {
	asked := req.Settings.GetAllowedRegions()
	if s.cfg.Regions != nil {
		configured := s.cfg.Regions(req.Room)
		allowed, ok := state.Common(asked, configured)
		if !ok {
			return req, &Error{Kind: meshpb.Error_REGION_CONFLICT, Message: fmt.Sprintf("the token allows room %q only in %s, and the configuration only in %s",
				req.Room, strings.Join(asked, ", "), strings.Join(configured, ", "))}
		}
		if len(configured) > 0 {
			req.Settings = proto.CloneOf(req.Settings)
			if req.Settings == nil {
				req.Settings = new(meshpb.RoomSettings)
			}
			req.Settings.AllowedRegions = allowed
		}
	}
	if _, ok := state.Common(s.room(req).GetSettings().GetAllowedRegions(), asked); !ok {
		return req, Elsewhere(req.Room, asked)
	}
	return req, nil
}

// Check returns the error with which Join would reject a participant, based on this node's local state.
func (s *Service) Check(req Request) error {
	req, err := s.withDefaults(req)
	if err == nil {
		_, err = policy.Join(s.View(), s.room(req), s.policyRequest(req))
	}
	if err != nil {
		return toError(err)
	}
	return nil
}

// enforceRegions ensures that the assigned room is served only in regions that the request allows. If the room was
// opened without that restriction, the restriction is added now, unless the room is already being served in another
// region.
func (s *Service) enforceRegions(ctx context.Context, a Assignment, req Request) (Assignment, error) {
	asked := req.Settings.GetAllowedRegions()
	if state.Within(a.Record.GetSettings(), asked) {
		return a, nil
	}
	settings := proto.CloneOf(a.Record.GetSettings())
	if settings == nil {
		settings = new(meshpb.RoomSettings)
	}
	var ok bool
	if settings.AllowedRegions, ok = state.Common(settings.AllowedRegions, asked); !ok || a.Epoch == 0 || !state.Allowed(settings, a.Region) {
		return Assignment{}, Elsewhere(req.Room, asked)
	}
	res, err := s.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{
		Name: a.Room, Epoch: a.Epoch, Settings: settings, RegionsOnly: true,
	}}})
	switch {
	case errors.Is(err, ErrRegionNotAllowed):
		return Assignment{}, Elsewhere(req.Room, asked)
	case err != nil:
		return Assignment{}, err
	}
	a.Record = res.GetRoom()
	return a, nil
}

// Elsewhere returns the error for a request that restricts a room to certain regions while the room is being served in
// others.
func Elsewhere(room string, allowed []string) *Error {
	return &Error{Kind: meshpb.Error_REGION_CONFLICT, Message: fmt.Sprintf("room %q is already open in regions other than %s; close it first",
		room, strings.Join(allowed, ", "))}
}
