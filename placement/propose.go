package placement

import (
	"context"
	"math"

	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// propose commits a command on the leader, after the checks that state.Apply cannot make because stored logs must
// replay unchanged. Large settings are committed one at a time. Concurrent requests therefore cannot exceed the budget
// together, or delay ordinary commands by more than one large entry.
func (s *Service) propose(ctx context.Context, cmd *meshpb.Command) (*meshpb.Result, error) {
	if err := s.setFormat(ctx); err != nil {
		return nil, err
	}
	var (
		name     string
		settings *meshpb.RoomSettings
	)
	open, update := cmd.GetOpenRoom(), cmd.GetUpdateRoom()
	if open != nil {
		if err := s.checkNotDeleted(ctx, open.Sid); err != nil {
			return nil, err
		}
	}
	switch {
	case len(state.Guards(cmd.GetWriteEntries())) > 0:
		return s.proposeGuarded(ctx, cmd)
	case open != nil && s.log.State().Room(open.Name) == nil: // Apply ignores the settings for an existing room
		name, settings = open.Name, open.Settings
	case update != nil:
		weight := int64(1)
		if update.RegionsOnly { // it copies the current settings, so no other update may be in flight
			weight = exclusive
		}
		if err := s.updates.Acquire(ctx, weight); err != nil {
			return nil, err
		}
		defer s.updates.Release(weight)
		if update.RegionsOnly {
			if err := s.log.Settle(ctx); err != nil {
				return nil, err
			}
			cmd = keepSettings(s.log.State().Room(update.Name), cmd)
		}
		name, settings = update.Name, cmd.GetUpdateRoom().Settings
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

// exclusive is the weight that excludes all other holders of Service.updates.
const exclusive = math.MaxInt32

// checkNotDeleted returns ErrNotFound if a SID has a tombstone. Only the leader calls it.
func (s *Service) checkNotDeleted(ctx context.Context, sid string) error {
	if err := s.log.Settle(ctx); err != nil {
		return toError(err)
	}
	if s.log.State().RoomDeleted(sid) {
		return &Error{Kind: meshpb.Error_NOT_FOUND, Message: "requested room does not exist: " + sid + " was deleted"}
	}
	return nil
}

// keepSettings returns an UpdateRoom command that changes only the room's allowed regions. Its sender may not have seen
// the latest metadata.
func keepSettings(room *meshpb.Room, cmd *meshpb.Command) *meshpb.Command {
	if room.GetSettings() == nil {
		return cmd
	}
	cmd = proto.CloneOf(cmd)
	update, settings := cmd.GetUpdateRoom(), proto.CloneOf(room.Settings)
	settings.AllowedRegions = update.Settings.GetAllowedRegions()
	update.Settings = settings
	return cmd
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
