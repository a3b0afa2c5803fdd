package placement

import (
	"context"

	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// propose commits a command on the leader, after the checks that state.Apply cannot make because older releases would
// decide differently. Large settings are committed one at a time. Concurrent requests therefore cannot exceed the budget
// together, or delay ordinary commands by more than one large entry.
func (s *Service) propose(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	var (
		name     string
		settings *meshpb.RoomSettings
	)
	open, update := cmd.GetOpenRoom(), cmd.GetUpdateRoom()
	switch {
	case open != nil && s.log.State().Room(open.Name) == nil: // Apply ignores the settings for an existing room
		name, settings = open.Name, open.Settings
	case update != nil:
		name, settings = update.Name, update.Settings
	default:
		return s.log.Apply(ctx, cmd)
	}
	if state.LargeSize(settings) > 0 {
		select {
		case s.largeWrite <- struct{}{}:
			defer func() { <-s.largeWrite }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	st := s.log.State()
	if update != nil {
		var err error
		if cmd, err = keepRegions(st.Room(name), cmd); err != nil {
			return nil, err
		}
	}
	if err := st.CheckBudget(name, settings); err != nil {
		return nil, &Error{Kind: meshpb.Error_FULL, Message: err.Error()}
	}
	return s.log.Apply(ctx, cmd)
}

// keepRegions returns an UpdateRoom command that does not lift the room's region limit. An update replaces all settings,
// and its sender may not have seen the limit yet.
func keepRegions(room *meshpb.Room, cmd *meshpb.Command) (*meshpb.Command, error) {
	update, allowed := cmd.GetUpdateRoom(), room.GetSettings().GetAllowedRegions()
	if update.Epoch != room.GetEpoch() || state.Within(update.Settings, allowed) {
		return cmd, nil
	}
	common, ok := state.Common(update.Settings.GetAllowedRegions(), allowed)
	if !ok {
		return nil, Elsewhere(update.Name, update.Settings.AllowedRegions)
	}
	cmd = proto.CloneOf(cmd)
	if update = cmd.GetUpdateRoom(); update.Settings == nil {
		update.Settings = new(meshpb.RoomSettings)
	}
	update.Settings.AllowedRegions = common
	return cmd, nil
}
