package placement

import (
	"slices"
	"testing"

	meshpb "maille/proto/mesh"
)

// A metadata update from a node that has not seen the room's region limit yet must not lift it.
func TestUpdateKeepsRegionLimit(t *testing.T) {
	room := &meshpb.Room{Name: "standup", Epoch: 1, Settings: &meshpb.RoomSettings{AllowedRegions: []string{"paris"}}}
	cmd, err := keepRegions(room, &meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{
		Name: "standup", Epoch: 1, Settings: &meshpb.RoomSettings{Metadata: "new"},
	}}})
	if s := cmd.GetUpdateRoom().GetSettings(); err != nil || s.Metadata != "new" || !slices.Equal(s.AllowedRegions, []string{"paris"}) {
		t.Errorf("%v, %v", s, err)
	}
}
