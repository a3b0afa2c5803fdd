package egress

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/statemachine"
	"maille/node/work"
	"maille/proto/livekit"
)

// runsOn checks that only the given node runs a recording, and that all nodes know it.
func (m *mesh) runsOn(id, owner string) {
	m.t.Helper()
	for _, n := range m.all {
		if m.node(n.Name) != n {
			continue
		}
		if rec, info := n.service.registry.get(id); rec.Node != owner || ended(info) || (n.service.runner.job(id) != nil) != (n.Name == owner) {
			m.t.Errorf("%s sees %v on %q, want %s; its job: %v", n.Name, info.Status, rec.Node, owner, n.service.runner.job(id) != nil)
		}
	}
}

// isolate cuts a node's links to the other nodes.
func (m *mesh) isolate(name string) (heal func()) {
	for _, n := range m.all {
		m.net.Cut(name, n.Name)
	}
	return func() {
		for _, n := range m.all {
			m.net.Heal(name, n.Name)
		}
	}
}

// rewrite makes a node write its record of a recording again, as its job does after any change.
func (m *mesh) rewrite(node, id string) {
	m.t.Helper()
	s := m.node(node).service
	rec, info := s.registry.get(id)
	rec.BeatNs = time.Now().UnixNano()
	if err := s.registry.put(rec, info); err != nil {
		m.t.Fatal(err)
	}
}

func TestBrokenLinkCausesNoTakeover(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(3*time.Second))
		m.net.Cut("brest", "lyon")
		time.Sleep(time.Minute)
		m.runsOn(id, "lyon")
	}, "brest", "lyon", "paris")
}

// The node that took over keeps the recording after a partition, whichever node wrote last.
func TestPartitionLeavesOneOwner(t *testing.T) {
	for _, last := range []string{"brest", "lyon"} {
		inMesh(t, func(m *virtual) {
			id := m.record("lyon", "ann", "1", m.upload)
			m.speak("ann", speech(6*time.Second))
			heal := m.isolate("lyon")
			time.Sleep(5 * time.Second)
			m.rewrite(last, id)
			heal()
			time.Sleep(2 * time.Second)
			m.runsOn(id, "brest")
			commits := m.net.Commits()
			m.speak("ann", speech(5*time.Second))
			if n := m.net.Commits() - commits; n > 0 {
				t.Errorf("%d commits after the conflict", n)
			}
			m.stop("paris", id)
			time.Sleep(3 * time.Second)
			m.complete(id, 18*time.Second)
		}, "brest", "lyon", "paris")
	}
}

// Two nodes that cannot reach each other both take over. The node whose name sorts first keeps the recording.
func TestTwoSuccessors(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		heal := m.isolate("brest")
		m.fail("lyon")
		time.Sleep(5 * time.Second)
		m.rewrite("paris", id)
		heal()
		time.Sleep(2 * time.Second)
		m.runsOn(id, "brest")
	}, "brest", "lyon", "paris")
}

// A recording is taken over and ends while its original node is unavailable. That node's stale record must not make the
// recording active again.
func TestEndedRecordingStaysEnded(t *testing.T) {
	for _, tc := range []struct {
		name                      string
		provisional, crash, stall bool
	}{
		{name: "the node is still recording", provisional: true},
		{name: "its journal has a later record", provisional: true, crash: true},
		{name: "it returns while there is no quorum", crash: true, stall: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inMesh(t, func(m *virtual) {
				m.unserve("arles") // the Raft leader
				id := m.record("lyon", "ann", "1", m.upload)
				m.speak("ann", speech(6*time.Second))
				heal := m.isolate("lyon")
				m.speak("ann", speech(4*time.Second))
				m.stop("paris", id)
				time.Sleep(3 * time.Second)
				want := m.get("paris", id)
				m.fail("brest") // brest wrote the final record
				if tc.provisional {
					m.rewrite("lyon", id)
				}
				m.net.SetQuorum(!tc.stall)
				if tc.crash {
					restart := m.fail("lyon")
					heal()
					restart()
				} else {
					heal()
				}
				time.Sleep(2 * work.ReplicationTimeout)
				for _, node := range []string{"lyon", "paris"} {
					if got := m.get(node, id); !proto.Equal(got, want) || m.node(node).service.runner.job(id) != nil {
						t.Errorf("on %s: %v", node, got)
					}
				}
				if tc.crash && m.node("lyon").recorder.Load() != nil {
					t.Error("the recording was restarted")
				}
				m.complete(id, 10*time.Second)
			}, "arles", "brest", "lyon", "paris")
		})
	}
}

// A node that is cut off takes over, sees the participants leave, and ends the recording. The node that is still
// recording them continues.
func TestCutOffNodeDoesNotEndRecording(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", nil)
		m.speak("ann", speech(3*time.Second))
		heal := m.isolate("paris")
		time.Sleep(3 * time.Second)
		m.node("paris").recorder.Load().Changed(nil, nil)
		time.Sleep(statemachine.RejoinTimeout + 5*time.Second)
		if got := m.get("paris", id); !ended(got) {
			t.Fatalf("on the node that is cut off: %v", got)
		}
		heal()
		time.Sleep(2 * time.Second)
		m.runsOn(id, "lyon")
		m.stop("paris", id)
		time.Sleep(3 * time.Second)
		got := m.get("paris", id)
		if got.Status != livekit.EgressStatus_EGRESS_COMPLETE || time.Duration(got.FileResults[0].Duration) < 32*time.Second {
			t.Errorf("in the end: %v", got)
		}
	}, "brest", "lyon", "paris")
}

// A node that is cut off takes the recording's second node for dead too, and gives up a recording that then completes.
func TestCutOffNodeDoesNotFailCompletedRecording(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.fail("lyon")
		m.speak("ann", speech(4*time.Second))
		heal := m.isolate("paris")
		m.speak("ann", speech(4*time.Second))
		if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_ENDING {
			t.Fatalf("on the node that is cut off: %v", got)
		}
		m.stop("brest", id)
		time.Sleep(5 * time.Second)
		heal()
		time.Sleep(5 * time.Second)
		got, sent := m.get("paris", id), m.node("paris").sent()
		if got.Status != livekit.EgressStatus_EGRESS_COMPLETE || sent[len(sent)-1] != "egress_ended EGRESS_COMPLETE" {
			t.Errorf("%v after %v", got, sent)
		}
	}, "brest", "caen", "dijon", "lyon", "paris")
}
