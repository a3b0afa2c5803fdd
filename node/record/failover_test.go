package record

import (
	"strings"
	"testing"
	"time"

	"maille/proto/livekit"
)

// The only node that serves the room fails, and its recording is stopped before it could hear of that. Another node, and no
// more than one, makes the file soon.
func TestStoppedWithoutItsNode(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.serving = []string{"lyon"}
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		time.Sleep(time.Minute) // all others have waited for it
		m.stop("brest", id)
		if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE {
			t.Errorf("before the request is there: %v", got.Status)
		}
		time.Sleep(5 * time.Second)
		m.complete(id, 12*time.Second)
		if whole, pieces := m.files(); len(whole) != 1 || len(pieces) > 0 {
			t.Errorf("objects: %v %v", whole, pieces)
		}
	}, "brest", "lyon", "nantes", "paris")
}

// If the recording is on the disk of the node that has failed, back ends see what it waits for.
func TestStoppedWithoutItsDisk(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(12*time.Second))
		restart := m.fail("lyon")
		m.stop("brest", id)
		for range 3 {
			time.Sleep(time.Minute)
			if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ENDING || !strings.Contains(got.Error, "waits for node lyon") {
				t.Errorf("while the node is away: %v, %q", got.Status, got.Error)
			}
		}
		restart()
		time.Sleep(5 * time.Second)
		m.complete(id, 12*time.Second)
	}, "brest", "lyon", "paris")
}

// A node continues a recording, and is told to stop it before it has found out what there is.
func TestStoppedWhileItIsContinued(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		m.network.Isolate("store")
		time.Sleep(deadAfter + time.Second)
		m.stop("paris", id)
		m.network.Rejoin("store")
		time.Sleep(10 * time.Second)
		m.complete(id, 15*time.Second)
	}, "brest", "lyon", "paris")
}
