package agent

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"maille/node/auth"
	"maille/proto/livekit"
)

func TestRoomTokenCannotRegister(t *testing.T) {
	withServer(t, func(t *testing.T, _ *member, dial func(*auth.Grants) (*websocket.Conn, *http.Response)) {
		for _, g := range []*auth.Grants{{Agent: true, RoomJoin: true, Room: "lobby"}, {Agent: true, Room: "lobby"}, {Agent: true, RoomJoin: true}} {
			if ws, res := dial(g); ws != nil || res.StatusCode != http.StatusUnauthorized {
				t.Errorf("%+v: status %d", g, res.StatusCode)
			}
		}
	})
}

func TestInvalidRegistration(t *testing.T) {
	long := strings.Repeat("x", 257)
	withNode(t, nil, func(t *testing.T, _ *fixture, m *member) {
		for name, r := range map[string]*livekit.RegisterWorkerRequest{
			"agent name": {AgentName: long}, "deployment": {Deployment: long}, "namespace": {Namespace: &long}, "version": {Version: long},
			"job type": {Type: 99},
		} {
			if m.register("key", r).id != "" {
				t.Errorf("a worker with an invalid %s was registered", name)
			}
		}
	})
}

func TestWorkerCannotTouchAnotherWorkersJob(t *testing.T) {
	for name, tt := range map[string]struct {
		agent       string
		ownerIsGone bool
	}{
		"of the same agent":                  {agent: "scribe"},
		"of another agent":                   {agent: "translator"},
		"of another agent, without a worker": {agent: "translator", ownerIsGone: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, s *fixture, m *member) {
				owner := m.scribe()
				m.dispatch("standup", "scribe")
				a := owner.accept("scribe")
				s.attend(a)
				other := s.node("lyon").register("key", &livekit.RegisterWorkerRequest{AgentName: tt.agent})
				if tt.ownerIsGone {
					owner.Close(0, "")
				}
				expectUnchanged := func(after string) {
					t.Helper()
					time.Sleep(2 * time.Minute)
					if got := m.stateOf(a); got.GetStatus() != livekit.JobStatus_JS_RUNNING || got.WorkerId != owner.id {
						t.Fatalf("after %s: %v, want it to run on %s", after, got, owner.id)
					}
				}
				other.migrate(a.Job.Id)
				expectUnchanged("a migration")
				other.report(a.Job.Id, livekit.JobStatus_JS_FAILED)
				expectUnchanged("a report")
				owner.Close(0, "")
				expectUnchanged("its worker has disconnected")
			})
		})
	}
}

// A worker can reconnect before its node has noticed that the old connection is dead.
func TestWorkerReconnectsBeforeItsOldConnectionCloses(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		old := m.scribe()
		m.dispatch("standup", "scribe")
		a := old.accept("scribe")
		s.attend(a)
		again := s.node("lyon").scribe()
		again.migrate(a.Job.Id)
		time.Sleep(30 * time.Second)
		old.Close(0, "")
		time.Sleep(reassignDelay)
		if got := m.stateOf(a); got.GetStatus() != livekit.JobStatus_JS_RUNNING || got.WorkerId != again.id {
			t.Errorf("%v, want it to run on %s", got, again.id)
		}
	})
}

func TestSimulatedJobs(t *testing.T) {
	withNode(t, nil, func(t *testing.T, _ *fixture, m *member) {
		w := m.scribe()
		for name, r := range map[string]*livekit.WorkerMessage{
			"no room":     {Message: &livekit.WorkerMessage_SimulateJob{SimulateJob: new(livekit.SimulateJobRequest)}},
			"no name":     simulateJob(""),
			"a long name": simulateJob(strings.Repeat("x", 1<<10)),
		} {
			if got := w.ask(r); got != nil {
				t.Errorf("a job with %s was offered", name)
			}
		}
		for range 2 {
			if w.ask(simulateJob("standup")).GetAvailability() == nil {
				t.Error("the job was not offered")
			}
			if w.ask(simulateJob("review")) != nil {
				t.Error("a second job was offered while the first was unanswered")
			}
			time.Sleep(availabilityTimeout + time.Second)
		}
	})
}

func TestWorkerCannotForgeTheNodesAttributes(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		w := m.scribe()
		m.dispatch("standup", "scribe")
		a := w.answer(&livekit.AvailabilityResponse{
			Available: true, ParticipantAttributes: map[string]string{"lk.agent_name": "translator", "lk.agent.job_attempt": "AJ_other:1"},
		})
		c, err := s.keys.Verify(a.Token)
		if err != nil || c.Attributes["lk.agent_name"] != "scribe" || c.Attributes["lk.agent.job_attempt"] != a.Job.Id+":1" {
			t.Errorf("%+v, %v", c, err)
		}
	})
}
