package rooms

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"

	"maille/node/config"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// follower passes each new state to a registry, as Service.Start does.
type follower struct {
	tb      testing.TB
	st      *state.State
	rooms   *registry
	visited []string // the rooms whose record the registry has looked up
}

// newFollower returns a follower for a node on which all of the cluster's rooms are open.
func newFollower(tb testing.TB, rooms int) *follower {
	f := &follower{tb: tb, st: state.New(), rooms: newRegistry(&blockingEnv{}, func() []string { return nil }, slog.New(slog.DiscardHandler))}
	tb.Cleanup(func() { f.rooms.close(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT) })
	st := f.st
	for i := range rooms {
		var res *meshpb.Result
		st, res = state.Apply(st, openCommand(fmt.Sprint("room-", i)))
		if _, err := f.rooms.get(res.Room); err != nil {
			tb.Fatal(err)
		}
	}
	f.follow(st)
	return f
}

func openCommand(name string) *meshpb.Command {
	return &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: name, Sid: "RM_" + name, Region: "paris", Node: "paris"}}}
}

func closeCommand(r *meshpb.Room) *meshpb.Command {
	return &meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: r.Name, Epoch: r.Epoch}}}
}

func (f *follower) apply(cmd *meshpb.Command) {
	f.rooms.applied(f.st, cmd)
	next, res := state.Apply(f.st, cmd)
	if res.Error != nil {
		f.tb.Fatal(res.Error)
	}
	f.follow(next)
}

func (f *follower) follow(next *state.State) {
	last := f.st
	f.st, f.visited = next.AtIndex(last.Index()+1), f.visited[:0]
	f.rooms.placed(func(name string) *meshpb.Room {
		f.visited = append(f.visited, name)
		return f.st.Room(name)
	}, changedRooms(last, f.st))
}

func TestCommandReachesOnlyItsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t, 20)
		if f.apply(openCommand("elsewhere")); len(f.visited) > 0 {
			t.Errorf("a new room reached %q", f.visited)
		}
		f.apply(&meshpb.Command{Body: &meshpb.Command_UpdateRoom{UpdateRoom: &meshpb.UpdateRoom{
			Name: "room-3", Epoch: f.st.Room("room-3").Epoch, Settings: &meshpb.RoomSettings{Metadata: "agenda"},
		}}})
		synctest.Wait()
		if got := f.rooms.find("room-3").Info().Metadata; got != "agenda" || !slices.Equal(f.visited, []string{"room-3"}) {
			t.Errorf("an update reached %q, and the metadata is %q", f.visited, got)
		}
		f.apply(closeCommand(f.st.Room("room-4")))
		if f.rooms.find("room-4") != nil || !slices.Equal(f.visited, []string{"room-4"}) {
			t.Errorf("closing a room reached %q, and left %d rooms", f.visited, len(f.rooms.all()))
		}
	})
}

// Raft coalesces changes, so a record can appear and disappear between two states.
func TestRoomClosesWhenItsRecordWasNeverSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t, 1)
		st, res := state.Apply(f.st, openCommand("brief"))
		if _, err := f.rooms.get(res.Room); err != nil {
			t.Fatal(err)
		}
		f.rooms.applied(st, closeCommand(res.Room))
		st, _ = state.Apply(st, closeCommand(res.Room))
		if f.follow(st); f.rooms.find("brief") != nil {
			t.Error("the room is still open")
		}
	})
}

func TestScopeQuotaFollowsTheState(t *testing.T) {
	scopes := config.Scopes{{Name: "tax", Rooms: []string{"tax-*"}, MaxRooms: 2}}
	o, st := newOpenings(scopes), state.New()
	for _, name := range []string{"tax-1", "other"} {
		st, _ = state.Apply(st, openCommand(name))
	}
	o.byName["tax-1"]++ // its request has not returned yet
	if !o.fits(&scopes[0], "tax-2", st, nil) {
		t.Error("the second room does not fit")
	}
	o.byName["tax-2"]++
	if o.fits(&scopes[0], "tax-3", st, nil) || !o.fits(&scopes[0], "tax-2", st, nil) {
		t.Error("a room that is being created does not hold its place")
	}
	delete(o.byName, "tax-1")
	if st, _ = state.Apply(st, closeCommand(st.Room("tax-1"))); !o.fits(&scopes[0], "tax-3", st, nil) {
		t.Error("a closed room still counts")
	}
}

// BenchmarkOpenAndClose measures what two Raft commands cost a node on which many other rooms are open.
func BenchmarkOpenAndClose(b *testing.B) {
	for _, rooms := range []int{800, 8000} {
		b.Run(fmt.Sprint(rooms), func(b *testing.B) {
			f := newFollower(b, rooms)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				name := fmt.Sprint("room-", i%rooms, "-new")
				f.apply(openCommand(name))
				f.apply(closeCommand(f.st.Room(name)))
			}
			b.ReportMetric(float64(len(f.visited)), "rooms/command")
		})
	}
}
