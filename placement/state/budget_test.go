package state

import (
	"fmt"
	"strings"
	"testing"

	meshpb "maille/proto/mesh"
)

// Whatever fills the state, an open room can still shrink, close and make a small update.
func TestBudgetKeepsAReserve(t *testing.T) {
	s, text := New(), strings.Repeat("m", 512<<10)
	sized := func(size int) *meshpb.RoomSettings { return &meshpb.RoomSettings{LongMetadata: text[:size]} }
	apply := func(cmd *meshpb.Command) {
		t.Helper()
		var res *meshpb.Result
		if s, res = Apply(s, cmd); res.Error != nil {
			t.Fatal(res.Error)
		}
	}
	fill := func(size int) (n int) {
		for ; s.CheckBudget("new", sized(size)) == nil; n++ {
			apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: fmt.Sprint(size, "-", n), Sid: "RM_1", Settings: sized(size)}}})
		}
		return n
	}
	fill(len(text))
	fill(32 << 10)
	if n := fill(4000); n < 7000 {
		t.Errorf("only %d ordinary rooms fit beside the large ones", n)
	}
	fill(1)
	for _, update := range []struct {
		name string
		size int
	}{{"4000-0", 4090}, {"524288-0", 500 << 10}, {"524288-1", 0}} {
		if err := s.CheckBudget(update.name, sized(update.size)); err != nil {
			t.Error(err)
		}
		apply(&meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{Name: update.name, Epoch: s.Room(update.name).Epoch, Settings: sized(update.size)}}})
	}
	apply(&meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: "524288-2", Epoch: s.Room("524288-2").Epoch}}})
	if decoded, err := Decode(s.Encode()); err != nil || decoded.Usage() != s.Usage() {
		t.Errorf("the usage is %v, and differs after decoding: %v", s.Usage(), err)
	}
}
