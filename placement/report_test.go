package placement

import (
	"testing"

	"maille/mesh/view"
)

func TestDrainLastsUntilARestart(t *testing.T) {
	log := newFakeLog("p1", "p1")
	stopping, restarted := newService(t, "p1", log, &fakeForwarder{}), newService(t, "p1", log, &fakeForwarder{})
	// The restarted node looks at its record after each entry that it replays.
	for _, entry := range []view.State{view.Serving, view.Draining} {
		if err := stopping.SetState(t.Context(), entry); err != nil {
			t.Fatal(err)
		}
		stopping.syncOwnState(t.Context())
		if got := view.State(log.State().Node("p1").GetState()); got != entry {
			t.Errorf("the node asked for %v, and is %v", entry, got)
		}
		restarted.syncOwnState(t.Context())
		if got := view.State(log.State().Node("p1").GetState()); got != view.Serving {
			t.Errorf("the restarted node is %v", got)
		}
	}
}
