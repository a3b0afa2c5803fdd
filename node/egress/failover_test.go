package egress

import (
	"strings"
	"testing"
	"time"

	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// storedOf12s is what a node has stored when it fails after recording for 12 s: two complete chunks.
const storedOf12s = 10 * time.Second

// The only node that serves the room fails, and its recording is then stopped, so that node never receives the command.
// Exactly one other node promptly builds the file.
func TestStopAfterNodeFailure(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.unserve("brest", "nantes", "paris")
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		time.Sleep(time.Minute) // longer than any node's takeover delay
		if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ACTIVE {
			t.Errorf("before the stop command: %v", got.Status)
		}
		m.stop("brest", id)
		time.Sleep(5 * time.Second)
		m.complete(id, storedOf12s)
		if files, chunks := m.files(); len(files) != 1 || len(chunks) > 0 {
			t.Errorf("objects: %v %v", files, chunks)
		}
	}, "brest", "lyon", "nantes", "paris")
}

// If the chunks are only on the failed node's disk, backends can see which node the recording is waiting for.
func TestStopWithChunksOnFailedNode(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.refuseCopies()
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
		m.complete(id, storedOf12s)
	}, "brest", "lyon", "paris")
}

// A node takes over a recording and receives a stop command before it has listed the existing chunks.
func TestStopDuringTakeover(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		m.network.Isolate("store")
		time.Sleep(work.DownDelay + time.Second)
		m.stop("paris", id)
		m.network.Rejoin("store")
		time.Sleep(10 * time.Second)
		m.complete(id, 13*time.Second+work.DownDelay)
	}, "brest", "lyon", "paris")
}

func TestRestartedNodeWaitsForLinks(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(3*time.Second))
		restart := m.fail("brest")
		heal := m.isolate("brest")
		restart()
		time.Sleep(work.LinkTimeout - time.Second)
		heal()
		time.Sleep(time.Minute)
		m.runsOn(id, "lyon")
	}, "brest", "lyon", "paris")
}

func TestShutdownHandsOver(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		_ = m.node("lyon").service.Close()
		time.Sleep(400 * time.Millisecond)
		m.runsOn(id, "brest")
	}, "brest", "lyon", "paris")
}

// The room closes while the only node is down. The file's end time is that of its last media, no matter how late the
// node returns.
func TestFileEndsWithItsMedia(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("paris", "ann", "1", nil)
		m.speak("ann", speech(12*time.Second))
		failed, restart := time.Now(), m.fail("paris")
		m.net.Apply(&meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: "standup", Epoch: 1}}})
		time.Sleep(time.Minute)
		restart()
		time.Sleep(5 * time.Second)
		m.complete(id, storedOf12s)
		if got := m.get("paris", id); got.EndedAt > failed.UnixNano() || got.FileResults[0].EndedAt != got.EndedAt {
			t.Errorf("ended %v after the failure: %v", time.Unix(0, got.EndedAt).Sub(failed), got)
		}
	}, "paris")
}

// The node that was to start a second file fails before it has any media, and the recording is stopped.
func TestStopBeforeTheSecondFile(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.refuseCopies()
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(6*time.Second))
		_ = m.node("lyon").service.Close()
		time.Sleep(5 * time.Second)
		m.node("lyon").close()
		m.fail("brest")
		m.stop("paris", id)
		time.Sleep(10 * time.Second)
		m.complete(id, 6*time.Second)
	}, "brest", "lyon", "paris")
}
