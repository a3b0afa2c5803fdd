package egress

import (
	"strings"
	"testing"
	"time"

	"maille/proto/livekit"
)

// The only node that serves the room fails, and its recording is then stopped, so that node never receives the command.
// Exactly one other node promptly builds the file.
func TestStopAfterNodeFailure(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.serving = []string{"lyon"}
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		time.Sleep(time.Minute) // longer than any node's takeover delay
		m.stop("brest", id)
		if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE {
			t.Errorf("before the stop command arrives: %v", got.Status)
		}
		time.Sleep(5 * time.Second)
		m.complete(id, 12*time.Second)
		if files, chunks := m.files(); len(files) != 1 || len(chunks) > 0 {
			t.Errorf("objects: %v %v", files, chunks)
		}
	}, "brest", "lyon", "nantes", "paris")
}

// If the chunks are on the failed node's disk, backends can see which node the recording is waiting for.
func TestStopWithChunksOnFailedNode(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(12*time.Second))
		restart := m.fail("lyon")
		m.stop("brest", id)
		for range 3 {
			time.Sleep(time.Minute)
			if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ENDING || !strings.Contains(got.Error, "waiting for node lyon") {
				t.Errorf("while the node is down: %v, %q", got.Status, got.Error)
			}
		}
		restart()
		time.Sleep(5 * time.Second)
		m.complete(id, 12*time.Second)
	}, "brest", "lyon", "paris")
}

// A node takes over a recording and receives a stop command before it has listed the existing chunks.
func TestStopDuringTakeover(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		m.network.Isolate("store")
		time.Sleep(heartbeatTimeout + time.Second)
		m.stop("paris", id)
		m.network.Rejoin("store")
		time.Sleep(10 * time.Second)
		m.complete(id, 15*time.Second)
	}, "brest", "lyon", "paris")
}
