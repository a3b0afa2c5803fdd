package placement

import (
	"testing"
	"time"

	"maille/placement/consensus"
	"maille/placement/state"
)

func TestFormatSwitchWaitsForEveryServer(t *testing.T) {
	now := time.Unix(1e9, 0)
	servers := []consensus.Server{{Name: "a", Incarnation: "1", Voter: true}, {Name: "b", Incarnation: "1"}}
	ready := nodeReport{at: now, incarnation: "1", readyFormat: 2}
	for name, b := range map[string]nodeReport{
		"older release":          {at: now, incarnation: "1"},
		"in its rollback window": {at: now, incarnation: "1", readyFormat: 1},
		"down":                   {at: now.Add(-time.Minute), incarnation: "1", readyFormat: 2},
		"another store":          {at: now, incarnation: "2", readyFormat: 2},
	} {
		if formatCommand(state.New(), servers, observed{now: now, nodeReports: map[string]nodeReport{"a": ready, "b": b}}) != nil {
			t.Errorf("switched although a non-voter is %s", name)
		}
	}
	o := observed{now: now, nodeReports: map[string]nodeReport{"a": ready, "b": ready}}
	st, _ := state.Apply(state.New(), formatCommand(state.New(), servers, o))
	if st.Format() != 2 || !st.Imports("a") || !st.Imports("b") || formatCommand(st, servers, o) != nil {
		t.Errorf("format %d after all were ready", st.Format())
	}
	if checkFormat(state.New(), 0) != nil || checkFormat(st, 0) == nil || checkFormat(st, 2) != nil {
		t.Error("an older release must be added before the switch, and only then")
	}
}
