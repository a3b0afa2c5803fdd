package admin

import (
	"fmt"
	"testing"

	adminpb "maille/proto/admin"
)

// A cluster can have tens of thousands of rooms, so operators request only the largest ones or search by name.
func TestChooseRooms(t *testing.T) {
	for _, tt := range []struct {
		text  string
		limit int
		want  string
	}{
		{"", 0, "[retro Standup stand-by]"},
		{"STAND", 0, "[Standup stand-by]"},
		{"", 2, "[stand-by retro]"},
		{"stand", 9, "[stand-by Standup]"},
		{"other", 1, "[]"},
	} {
		all := []*adminpb.RoomStatus{{Name: "retro", Participants: 2}, {Name: "Standup"}, {Name: "stand-by", Participants: 3}}
		var got []string
		for _, r := range chooseRooms(all, tt.text, tt.limit) {
			got = append(got, r.Name)
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("%d rooms with %q: %v, want %s", tt.limit, tt.text, got, tt.want)
		}
	}
}
