package egress

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// refuseCopies restarts the nodes, so that their chunks stay on their own disks.
func (m *mesh) refuseCopies() {
	m.withoutCopies = true
	for _, n := range slices.Clone(m.all) {
		n.close()
		m.start(n.Name, n.dir+"-alone")
	}
	time.Sleep(work.LinkTimeout)
}

// lose is like fail, but restart has an empty disk.
func (m *mesh) lose(name string) (restart func()) {
	dir := m.node(name).dir
	m.fail(name)
	return func() { m.start(name, dir+"-empty") }
}

// onDisks returns what the running nodes' finished files hold, and their chunks.
func (m *mesh) onDisks() (files, chunks []string) {
	for _, n := range m.all {
		if m.node(n.Name) != n {
			continue
		}
		found, _ := filepath.Glob(filepath.Join(n.dir, "*.ogg"))
		for _, name := range found {
			content, _ := os.ReadFile(name)
			files = append(files, heard(content))
		}
		found, _ = filepath.Glob(filepath.Join(n.dir, ".unfinished", "*"))
		chunks = append(chunks, found...)
	}
	slices.Sort(files)
	return files, chunks
}

func (m *mesh) wantOnDisks(id string, want ...string) {
	m.t.Helper()
	files, chunks := m.onDisks()
	if info := m.get("paris", id); !slices.Equal(files, want) || len(chunks) > 0 || info.Status != livekit.EgressStatus_EGRESS_COMPLETE {
		m.t.Errorf("the files hold %q, want %q; chunks %v; %v", files, want, chunks, info)
	}
}

func TestRecordingOutlivesItsDisk(t *testing.T) {
	for name, returns := range map[string]bool{"for good": false, "and is replaced": true} {
		t.Run(name, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				id := m.record("lyon", "ann", "1", nil)
				m.speak("ann", words(0, 13))
				restart := m.lose("lyon")
				m.speak("ann", words(13, 20))
				if returns {
					restart()
				}
				m.stop("paris", id)
				time.Sleep(2 * absenceTimeout)
				m.wantOnDisks(id, "0-12 14-20")
			}, "brest", "lyon", "paris")
		})
	}
}

// The copies of a recording's start are repaired, so it survives one disk after another.
func TestRecordingOutlivesTwoDisks(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", words(0, 11))
		restart := m.lose("lyon")
		m.speak("ann", words(11, 20))
		restart()
		m.lose("brest")()
		m.stop("paris", id)
		time.Sleep(time.Minute)
		if files, _ := m.onDisks(); len(files) != 1 || !strings.HasPrefix(files[0], "0-10 12-1") {
			m.t.Errorf("the files hold %q", files)
		}
	}, "brest", "lyon", "paris")
}

func TestStoppedRecordingNeedsNotWaitForItsNode(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(12*time.Second))
		m.fail("lyon")
		m.stop("brest", id)
		time.Sleep(5 * time.Second)
		m.complete(id, storedOf12s)
	}, "brest", "lyon", "paris")
}

// A node that finds no chunk while two others are down must not tell the backend that nothing was recorded.
func TestRecordingIsNotEmptyWhileItsNodesAreDown(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.unserve("brest", "nice", "paris")
		for _, n := range m.all {
			m.net.Apply(&meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
				Node: n.Name, Region: "fr", Incarnation: "1", State: meshpb.NodeState_NODE_STATE_SERVING,
			}}})
		}
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(12*time.Second))
		partner := m.node("lyon").blobs.Recipients(id, nil)[0]
		other := m.node("lyon").blobs.Recipients(id, nil)[1]
		restart := m.fail(partner)
		m.fail("lyon")
		m.stop(other, id)
		if time.Sleep(time.Minute); m.get(other, id).Status != livekit.EgressStatus_EGRESS_ENDING {
			m.t.Fatalf("while they are down: %v", m.get(other, id))
		}
		restart()
		time.Sleep(2 * time.Minute)
		m.complete(id, storedOf12s)
	}, "brest", "lyon", "nice", "paris")
}

func TestFileIsRebuiltIfItsOnlyCopyIsLost(t *testing.T) {
	var lost atomic.Bool
	inMesh(t, func(m *virtual) {
		m.safety = func(node, filename string) Safety {
			switch _, err := os.Stat(filepath.Join(m.dir, node, filename)); {
			case err == nil:
				return Safe
			case lost.Load():
				return Lost
			}
			return AtRisk
		}
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", words(0, 11))
		m.stop("paris", id)
		time.Sleep(time.Minute)
		if files, chunks := m.onDisks(); len(files) != 1 || len(chunks) != 1 {
			m.t.Errorf("while the file has one copy: %q, %v", files, chunks)
		}
		lost.Store(true)
		m.lose("lyon")
		time.Sleep(time.Minute)
		if files, chunks := m.onDisks(); len(files) != 1 || !strings.HasPrefix(files[0], "0-1") || len(chunks) > 0 {
			m.t.Errorf("after its loss: %q, %v", files, chunks)
		}
	}, "brest", "lyon", "paris")
}

func TestCopiesOfChunksGoWithTheRecording(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		inMesh(t, func(m *virtual) {
			if deleted {
				m.safety = func(string, string) Safety { return AtRisk }
			}
			id := m.record("lyon", "ann", "1", nil)
			m.speak("ann", words(0, 7))
			if _, chunks := m.onDisks(); len(chunks) != 2 {
				m.t.Errorf("while it runs, it is in %v", chunks)
			}
			m.stop("paris", id)
			m.deleted.Store(deleted)
			time.Sleep(2 * salvageInterval)
			m.wantOnDisks(id, "0-7")
		}, "brest", "lyon", "paris")
	}
}
