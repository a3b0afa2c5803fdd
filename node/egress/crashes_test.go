package egress

import (
	"errors"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/node/egress/statemachine"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// owner returns the node that runs a recording, or "".
func (m *mesh) owner(id string) string {
	for name, n := range m.nodes {
		if n.service.runner.job(id) != nil {
			return name
		}
	}
	return ""
}

func (m *virtual) wantGivenUp(id string) {
	m.t.Helper()
	if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_COMPLETE || got.Error != string(statemachine.ReasonCrashes) || m.owner(id) != "" {
		m.t.Errorf("on node %q: %v", m.owner(id), got)
	}
}

func TestRecordingIsNotHandedOnForever(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for _, tc := range []struct {
		name     string
		interval time.Duration
		deaths   int
	}{{"in short succession", 10 * time.Second, maxRecentCrashes}, {"after healthy runs", healthyInterval + 10*time.Second, maxCrashes}} {
		t.Run(tc.name, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				id := m.record("lyon", "ann", "1", m.upload)
				m.speak("ann", speech(6*time.Second))
				for i := range tc.deaths {
					if m.owner(id) == "" {
						m.t.Fatalf("after %d deaths: %v", i, m.get("paris", id))
					}
					m.fail(m.owner(id))
					time.Sleep(tc.interval)
				}
				m.wantGivenUp(id)
				m.wantOffered(id, "1.ogg")
			}, "brest", "caen", "dijon", "lyon", "paris")
		})
	}
}

func TestHandoversAreNotCrashes(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		for range maxRecentCrashes {
			owner := m.node(m.owner(id))
			_ = owner.service.Close()
			time.Sleep(5 * time.Second)
			owner.close()
			time.Sleep(5 * time.Second)
		}
		m.fail(m.owner(id))
		if time.Sleep(10 * time.Second); m.owner(id) != "paris" {
			m.t.Errorf("after two handovers and a crash: %v", m.get("paris", id))
		}
	}, "brest", "caen", "lyon", "paris")
}

// A node that dies before it has written the recording's record counts too.
func TestDeathDuringTakeoverCounts(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.network.Isolate("store") // the takeover blocks while it lists the chunks
		m.fail("lyon")
		for len(m.node("paris").service.registry.attempts.List(id)) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		m.fail("brest")
		time.Sleep(20 * time.Second)
		m.network.Rejoin("store")
		time.Sleep(time.Minute)
		m.wantGivenUp(id)
	}, "brest", "lyon", "paris")
}

// If building the file kills nodes too, the others leave the chunks alone.
func TestFileIsNotBuiltForever(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("brest", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.network.Isolate("store") // so that each build lasts
		for range 2 * maxRecentCrashes {
			m.fail(m.owner(id))
			time.Sleep(20 * time.Second)
		}
		m.network.Rejoin("store")
		var survivor string
		for _, n := range m.all {
			if m.node(n.Name) == nil {
				n.close() // its job would poll throughout the hour
			} else {
				survivor = n.Name
			}
		}
		time.Sleep(absenceTimeout + purgeInterval)
		files, chunks := m.files()
		got := m.get(survivor, id)
		if got.Status != livekit.EgressStatus_EGRESS_FAILED || !strings.Contains(got.Error, "4 nodes died") || len(files) > 0 || len(chunks) == 0 {
			m.t.Errorf("%v, with the objects %v %v", got, files, chunks)
		}
		m.wantEnded(endedFailed)
	}, "brest", "caen", "dijon", "lyon", "paris")
}

// A single node that dies twice with a recording stops recording, however often it restarts, and stores what it has.
func TestRestartLoopEnds(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("paris", "ann", "1", nil)
		for range 3 {
			m.speak("ann", speech(6*time.Second))
			m.fail("paris")()
			time.Sleep(15 * time.Second)
		}
		m.wantGivenUp(id)
		if f := m.get("paris", id).FileResults[0]; time.Duration(f.Duration) < 24*time.Second {
			m.t.Errorf("the chunks were not salvaged: %v", f)
		}
	}, "paris")
}

// A node that comes back builds a file from the chunks that only it has.
func TestFirstPartIsSalvaged(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.refuseCopies()
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(7*time.Second))
		restart := m.fail("lyon")
		m.speak("ann", speech(5*time.Second))
		restart()
		time.Sleep(2 * salvageInterval)
		if f := m.get("paris", id).FileResults[0]; time.Duration(f.Duration) < 5*time.Second {
			m.t.Errorf("the first part: %v", f)
		}
	}, "lyon", "paris")
}

func TestSalvageAttemptsAreCountedOnDisk(t *testing.T) {
	dir, calls := t.TempDir(), 0
	attempt := func(salvage func() error) {
		defer func() { _ = recover() }() // stands in for a restart
		_ = countAttempt(t.Context(), dir, "EG_1", func() error { calls++; return salvage() })
	}
	for range 3 {
		attempt(func() error { return errors.New("the storage is full") })
	}
	attempt(func() error { return fault.ErrPanic })
	for range 3 {
		attempt(func() error { panic("out of memory") })
	}
	if want := 3 + maxRecentCrashes; calls != want {
		t.Errorf("%d attempts, want %d", calls, want)
	}
}
