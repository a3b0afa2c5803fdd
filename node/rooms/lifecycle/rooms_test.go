package lifecycle

import (
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/node/config"
	"maille/node/feature"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestRoomEvents(t *testing.T) {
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
	open("new")
	closeRoom("running")
	open("running")

	var got []string
	events, ids := new(feature.Events), make(map[string]bool)
	events.Subscribe(func(e *livekit.WebhookEvent) { got, ids[e.Id] = append(got, e.Event+" "+e.Room.Name), true })
	events.SubscribeRepeats(nil, func(e *livekit.WebhookEvent, producer string) { got = append(got, e.Event+" by "+producer) })
	expect := func(what string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
		got = nil
	}
	now := time.Unix(1, 0)
	cfg := config.Config{DataDir: t.TempDir(), Webhook: config.Webhook{URLs: []string{"http://meet"}}}
	// A single server is always elected before it has applied its log again.
	leadAndCrash := func(stored, last int) {
		d := new(disk)
		saved, err := d.open(&cfg, time.Hour, now)
		if err != nil {
			t.Fatal(err)
		}
		r := newRooms("paris", history[stored], events, d, saved)
		for _, s := range history[:last+1] {
			r.follow(s, "paris", now)
		}
		if err := d.journal.Load().Close(); err != nil {
			t.Fatal(err)
		}
	}
	leadAndCrash(2, 4)
	expect("a restart", "room_started running", "room_started new")
	leadAndCrash(5, 6)
	expect("a crash before a stored command was applied", "room_finished running", "room_started running")
	if len(ids) != 4 {
		t.Error("a room that starts again with the same sid needs a new event ID")
	}

	r := newRooms("paris", history[0], events, new(disk), saved{})
	r.observe("paris", now)
	r.follow(history[1], "lyon", now)
	r.follow(history[2], "", now.Add(handoverTimeout))
	expect("a former leader", "room_started by paris", "room_finished by lyon")
}
