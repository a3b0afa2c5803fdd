package rooms

import (
	"slices"
	"testing"

	"maille/node/feature"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// A single server is always elected before it has applied its log again, and a node of a mesh sometimes is.
func TestRestartedLeaderDoesNotRepeatEvents(t *testing.T) {
	history := []*state.State{state.New()}
	apply := func(c *meshpb.Command) {
		next, res := state.Apply(history[len(history)-1], c)
		if res.GetError() != nil {
			t.Fatal(res.Error)
		}
		history = append(history, next.AtIndex(uint64(len(history))))
	}
	open := func(name string) {
		apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: name, Sid: "RM_" + name, Region: "paris", Node: "paris"}}})
	}
	closeRoom := func(name string) {
		apply(&meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: name, Epoch: history[len(history)-1].Room(name).Epoch}}})
	}
	open("over")
	closeRoom("over")
	open("running")
	stored := history[len(history)-1]
	open("new")
	closeRoom("running")

	var got []string
	events := new(feature.Events)
	events.Subscribe(func(e *livekit.WebhookEvent) { got = append(got, e.Event+" "+e.Room.Name) })
	l := newLifecycle(stored, func() bool { return true }, events)
	for _, s := range history {
		l.follow(s)
	}
	if want := []string{"room_started new", "room_finished running"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
