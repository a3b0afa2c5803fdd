package agent

import (
	"testing"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

// mayReturn reports whether an assignment's agent is admitted with a refreshed token.
func (m *member) mayReturn(a *livekit.JobAssignment) bool {
	m.w.t.Helper()
	c, err := m.w.keys.Verify(a.Token)
	if err != nil {
		m.w.t.Fatal(err)
	}
	c.Session = &auth.Session{Room: a.Job.Room.Sid}
	_, ok := m.agents.RoomOf(c)
	return ok
}

func (m *member) expectRunning(a *livekit.JobAssignment) {
	m.w.t.Helper()
	time.Sleep(5 * time.Minute)
	if got := m.stateOf(a); got.GetStatus() != livekit.JobStatus_JS_RUNNING || len(m.w.participantsOf("standup")) != 1 {
		m.w.t.Errorf("job %v, participants %v", got, m.w.participantsOf("standup"))
	}
}

// La Suite Meet's subtitle agent stops, and the next dispatch starts one with the same identity.
func TestNextDispatchReusesIdentity(t *testing.T) {
	withNode(t, nil, func(_ *testing.T, s *fixture, m *member) {
		w := m.scribe()
		m.dispatch("standup", "scribe")
		first := w.accept("scribe")
		s.attend(first)
		s.leave("standup", "scribe", livekit.DisconnectReason_CLIENT_INITIATED)
		w.report(first.Job.Id, livekit.JobStatus_JS_SUCCESS)
		m.dispatch("standup", "scribe")
		second := w.accept("scribe")
		s.attend(second)
		m.expectRunning(second)
	})
}

// A worker accepts two dispatches before either agent has joined. The agent that joins last stays, whichever it is.
func TestConcurrentDispatchesShareIdentity(t *testing.T) {
	for last := range 2 {
		withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
			w := m.scribe()
			var jobs []*livekit.JobAssignment
			for range 2 {
				m.dispatch("standup", "scribe")
				jobs = append(jobs, w.accept("scribe"))
			}
			s.attend(jobs[1-last])
			s.attend(jobs[last])
			m.expectRunning(jobs[last])
			if got := m.stateOf(jobs[1-last]); got.GetStatus() != livekit.JobStatus_JS_SUCCESS {
				t.Errorf("the evicted agent's job: %v", got)
			}
		})
	}
}

func TestAgentOfDeletedDispatchCannotEvictTheNext(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		w, d := m.scribe(), m.dispatch("standup", "scribe")
		first := w.accept("scribe")
		s.attend(first)
		if _, err := m.agents.delete(t.Context(), &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: d.Id}); err != nil {
			t.Fatal(err)
		}
		s.leave("standup", "scribe", livekit.DisconnectReason_SIGNAL_CLOSE)
		m.dispatch("standup", "scribe")
		second := w.accept("scribe")
		s.attend(second)
		for _, when := range []string{"while its run is stored", "after its run has expired"} {
			if m.mayReturn(first) || !m.mayReturn(second) {
				t.Errorf("%s: the old agent is admitted: %t, the new one: %t", when, m.mayReturn(first), m.mayReturn(second))
			}
			time.Sleep(stoppedTTL + 2*time.Minute)
		}
	})
}

// A node that is cut off, or runs v1.4.0, admits an agent that was replaced.
func TestEvictedSuccessorIsRestarted(t *testing.T) {
	for _, reports := range []bool{true, false} {
		withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
			old := m.scribe()
			m.dispatch("standup", "scribe")
			first := old.accept("scribe")
			s.attend(first)
			old.Close(0, "")
			s.leave("standup", "scribe", livekit.DisconnectReason_SIGNAL_CLOSE)
			w := m.scribe()
			second := w.accept("scribe")
			s.attend(second)

			if reports {
				w.report(second.Job.Id, livekit.JobStatus_JS_SUCCESS)
			}
			s.attend(first)
			third := w.accept("scribe")
			if left := s.participantsOf("standup"); len(left) != 0 {
				t.Errorf("the replaced agent is still in the room: %v", left)
			}
			s.attend(third)
			m.expectRunning(third)
		})
	}
}
