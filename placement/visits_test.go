package placement

import (
	"testing"
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// markedRoom returns twoNodeRoom after the leader has seen one report of a visit.
func markedRoom(t *testing.T) *state.State {
	t.Helper()
	o := observedFrom(t0, roomReport{node: "p1", epoch: 1, participants: 1, visited: true})
	st, _ := state.Apply(twoNodeRoom(), &meshpb.Command{Body: &meshpb.Command_SetFormat{
		SetFormat: &meshpb.SetFormat{Format: state.Format},
	}})
	others := observedFrom(t0, roomReport{node: "p1", epoch: 1}, roomReport{node: "l1", epoch: 7, visited: true})
	if cmd := visitCommand(st, others, "p1"); cmd != nil {
		t.Errorf("a room without a visit gets %v", cmd)
	}
	st, _ = state.Apply(st, visitCommand(st, o, "p1"))
	if cmd := visitCommand(st, o, "p1"); cmd != nil || !st.RoomVisited(1) {
		t.Fatalf("the mark is not settled: %v", cmd)
	}
	return st
}

func TestMarkIsDeletedWithItsRoom(t *testing.T) {
	st, o := markedRoom(t), observedFrom(t0)
	st, _ = state.Apply(st, CloseCommand(st.Room("a")))
	st, _ = state.Apply(st, visitCommand(st, o, "l1"))
	if cmd := visitCommand(st, o, "l1"); cmd != nil || st.RoomVisited(1) {
		t.Errorf("the deletion is not settled: %v", cmd)
	}
	st, _ = state.Apply(st, &meshpb.Command{
		NowMs: t0.Add(visitTombstoneLife).UnixMilli(),
		Body:  &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{Expire: true}},
	})
	for e := range st.Entries() {
		t.Errorf("%v is left", e)
	}
}

// The only node that saw a participant was removed from the room as idle, or has failed.
func TestMarkOutlastsTheVisitedNode(t *testing.T) {
	st, _ := state.Apply(markedRoom(t), &meshpb.Command{Body: &meshpb.Command_UnserveRoom{
		UnserveRoom: &meshpb.UnserveRoom{Name: "a", Epoch: 1, Node: "p1"},
	}})
	for empty, want := range map[time.Duration]string{19 * time.Second: "", 20 * time.Second: "close a@1"} {
		o := observedFrom(t0, roomReport{node: "l1", epoch: 1, empty: empty})
		if got := describe(roomCommands(st, o)); got != want {
			t.Errorf("empty for %v: %q, want %q", empty, got, want)
		}
	}
}

func TestTimeoutsAfterARestart(t *testing.T) {
	room := &meshpb.Room{
		Name: "a", Epoch: 1, CreatedMs: t0.UnixMilli(), Settings: &meshpb.RoomSettings{DepartureTimeoutS: 1},
		Serving: map[string]*meshpb.NodeList{"p": {Nodes: []string{"p1"}}},
	}
	for name, tc := range map[string]struct {
		age, empty                time.Duration
		marked, restarted, closes bool
	}{
		"no restart":                    {time.Minute, time.Second, true, false, true},
		"participants may be resuming":  {time.Minute, resumeGrace - time.Second, true, true, false},
		"no participant has resumed":    {time.Minute, resumeGrace, true, true, true},
		"within the empty timeout":      {defaultEmptyTimeout - time.Second, time.Minute, false, true, false},
		"after the empty timeout":       {defaultEmptyTimeout, time.Minute, false, true, true},
		"the leader's clock runs ahead": {defaultEmptyTimeout, time.Minute, false, false, false},
	} {
		o := observedFrom(t0.Add(tc.age), roomReport{node: "p1", epoch: 1, empty: tc.empty})
		if tc.restarted {
			o.presences["p1"] = presence{started: o.now.Add(-tc.empty)}
		}
		if got := canClose(room, tc.marked, o); got != tc.closes {
			t.Errorf("%s: closes is %v", name, got)
		}
	}
}
