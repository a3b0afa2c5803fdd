package agent

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// withFixture runs do against a two-node cluster and then shuts the cluster down.
func withFixture(t *testing.T, do func(t *testing.T, s *fixture, m *member)) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t, "lyon", "paris")
		defer s.shutdown()
		do(t, s, s.node("paris"))
	})
}

func TestDispatchService(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		for name, tt := range map[string]struct {
			request *livekit.CreateAgentDispatchRequest
			want    codes.Code
		}{
			"no room":       {&livekit.CreateAgentDispatchRequest{AgentName: "scribe"}, codes.InvalidArgument},
			"long name":     {&livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: strings.Repeat("x", 257)}, codes.InvalidArgument},
			"much metadata": {&livekit.CreateAgentDispatchRequest{Room: "standup", Metadata: strings.Repeat("x", 1<<19+1)}, codes.InvalidArgument},
			"attributes":    {&livekit.CreateAgentDispatchRequest{Room: "standup", Attributes: map[string]string{"x": strings.Repeat("x", 1<<16)}}, codes.InvalidArgument},
		} {
			if _, err := m.agents.create(t.Context(), tt.request); status.Code(err) != tt.want {
				t.Errorf("%s: %v", name, err)
			}
		}
		if all, err := m.agents.list(t.Context(), &livekit.ListAgentDispatchRequest{Room: "standup"}); err != nil || len(all.AgentDispatches) != 0 {
			t.Errorf("dispatches of a room that does not exist: %v, %v", all, err)
		}
		var ids []string
		for range 2 {
			d, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "scribe"})
			if err != nil {
				t.Fatal(err)
			}
			ids = append(ids, d.Id)
		}
		if m.Room("standup") == nil {
			t.Error("a dispatch does not create its room")
		}
		// Any node can list a single dispatch or all of them.
		for want, q := range map[string]string{ids[1]: ids[1], ids[0] + ids[1]: "", "": "AD_none"} {
			list, err := s.node("lyon").agents.list(t.Context(), &livekit.ListAgentDispatchRequest{Room: "standup", DispatchId: q})
			got := ""
			for _, d := range list.GetAgentDispatches() {
				got += d.Id
			}
			if err != nil || got != want {
				t.Errorf("dispatches %q: %q, %v", q, got, err)
			}
		}
		if _, err := m.agents.delete(t.Context(), &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: "AD_none"}); status.Code(err) != codes.NotFound {
			t.Errorf("no such dispatch: %v", err)
		}
		for range maxDispatches - 2 {
			if _, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup"}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup"}); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("one too many: %v", err)
		}
		s.close("standup")
		time.Sleep(orphanTimeout + 2*passInterval)
		if left := m.agents.dispatches.List(""); len(left) != 0 {
			t.Errorf("%d dispatches are left after their room has ended", len(left))
		}
	})
}

// Backends are notified when a worker accepts a job and when the job's dispatch is deleted.
func TestJobsAreReported(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		s.workers = []*fakeWorker{s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: "scribe"}, 0)}
		time.Sleep(2 * passInterval)
		d, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "scribe"})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * passInterval)
		if _, err := m.agents.delete(t.Context(), &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: d.Id}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * passInterval)
		s.mu.Lock()
		defer s.mu.Unlock()
		var got []string
		for _, e := range s.events {
			if got = append(got, e.Event); e.Job.DispatchId != d.Id || e.Job.Room.GetName() != "standup" {
				t.Errorf("reported: %v", e)
			}
		}
		if !slices.Equal(got, []string{"agent_job_started", "agent_job_ended"}) {
			t.Errorf("reported: %q", got)
		}
	})
}

// A job is offered to the least loaded worker first, regardless of its node, and then to the next one. A worker that
// declined is offered the job again after a backoff.
func TestWorkersAreAskedInTurn(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		const kind = livekit.JobType_JT_ROOM
		idle := s.run(&fakeWorker{kind: kind, name: "subtitles", refuses: true}, 0)
		busy := s.run(&fakeWorker{kind: kind, name: "subtitles", load: 0.9}, 0)
		next := s.run(&fakeWorker{kind: kind, name: "subtitles", load: 0.5}, 1)
		s.workers = []*fakeWorker{idle, busy, next}
		time.Sleep(2 * passInterval)
		s.open("standup", "paris")
		s.apply(step{Do: "dispatch"})
		time.Sleep(2 * passInterval)
		if len(next.agents()) != 1 || len(busy.agents()) != 0 {
			t.Errorf("%d jobs of the second least loaded worker, %d of the last", len(next.agents()), len(busy.agents()))
		}
		next.disconnect()
		next.kill()
		time.Sleep(reassignDelay)
		if len(busy.agents()) != 1 {
			t.Errorf("%d jobs of the last worker when the others do not work", len(busy.agents()))
		}
		if n := idle.offers.Load(); n != 1 {
			t.Errorf("a worker that declines was asked %d times within a minute", n)
		}
		time.Sleep(refusalBackoff)
		busy.disconnect()
		busy.kill()
		time.Sleep(2 * reassignDelay)
		if n := idle.offers.Load(); n != 2 {
			t.Errorf("a worker that declined a while ago was asked %d times", n)
		}
		s.workers = append(s.workers, s.run(&fakeWorker{kind: kind, name: "subtitles"}, 0))
		time.Sleep(2 * passInterval)
		list := m.agents.describe(m.Room("standup"))
		if len(list) != 1 || len(list[0].State.Jobs) != 1 || list[0].State.Jobs[0].State.Status != livekit.JobStatus_JS_RUNNING {
			t.Errorf("dispatches: %v", list)
		}
	})
}

// A completed job is not restarted, regardless of what happened to its worker's connection.
func TestJobDone(t *testing.T) {
	for name, tt := range map[string]struct{ reports, disconnects bool }{
		"the worker says so":       {reports: true},
		"the worker says so later": {reports: true, disconnects: true},
		"only the agent shows it":  {},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(t *testing.T, s *fixture, _ *member) {
				p := s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, reports: tt.reports}, 0)
				s.workers = []*fakeWorker{p}
				s.open("standup", "paris")
				time.Sleep(10 * time.Second)
				if tt.disconnects {
					p.disconnect()
				}
				for _, identity := range p.agents() {
					s.leave("standup", identity, livekit.DisconnectReason_CLIENT_INITIATED)
				}
				time.Sleep(5 * time.Minute)
				if p.assigned.Load() != 1 || len(p.agents()) != 0 {
					t.Errorf("%d jobs given out, %d left", p.assigned.Load(), len(p.agents()))
				}
			})
		})
	}
}

// When many rooms open simultaneously, their jobs are spread across the workers and each room gets exactly one agent.
// Two nodes assign the jobs, and each learns of the other's offers only after a delay.
func TestManyRooms(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, _ *member) {
		for i := range 3 {
			s.workers = append(s.workers, s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM}, i))
		}
		time.Sleep(2 * passInterval)
		const rooms = 90
		for i := range rooms {
			s.open(fmt.Sprint("room", i), []string{"lyon", "paris"}[i%2])
		}
		time.Sleep(time.Minute)
		for i, p := range s.workers {
			if p.assigned.Load() < rooms/6 || p.assigned.Load() > rooms/2 || len(p.agents()) != int(p.assigned.Load()) {
				t.Errorf("worker %d got %d jobs of %d, and does %d", i, p.assigned.Load(), rooms, len(p.agents()))
			}
		}
	})
}

// reassignDelay is longer than the time that package jobplan waits for a disconnected worker to return.
const reassignDelay = 10 * time.Second

// A job whose worker fails is restarted, unless the dispatch's restart policy forbids it.
func TestRestartPolicy(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		s.open("standup", "paris")
		for _, policy := range []livekit.JobRestartPolicy{livekit.JobRestartPolicy_JRP_ON_FAILURE, livekit.JobRestartPolicy_JRP_NEVER} {
			if _, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "subtitles", RestartPolicy: policy}); err != nil {
				t.Fatal(err)
			}
		}
		first := s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: "subtitles", reports: true}, 0)
		time.Sleep(3 * time.Second)
		if len(first.agents()) != 2 {
			t.Fatalf("%d jobs, want 2", len(first.agents()))
		}
		first.kill()
		s.workers = append(s.workers, s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: "subtitles"}, 0))
		time.Sleep(reassignDelay)
		if len(s.workers[0].agents()) != 1 {
			t.Errorf("%d jobs begin again, want 1", len(s.workers[0].agents()))
		}
		var got []string
		for _, d := range m.agents.describe(m.Room("standup")) {
			got = append(got, d.RestartPolicy.String()+" "+d.State.Jobs[0].State.Status.String())
		}
		if want := []string{"JRP_ON_FAILURE JS_RUNNING", "JRP_NEVER JS_FAILED"}; !slices.Equal(got, want) {
			t.Errorf("dispatches: %v, want %v", got, want)
		}
	})
}

// A worker receives the job that it requests even though there is no dispatch for it. No other worker receives a job.
func TestWorkerAsksForJob(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, _ *member) {
		s.open("standup", "paris")
		asks, other := s.run(&fakeWorker{name: "scribe"}, 0), s.run(&fakeWorker{name: "scribe"}, 1)
		s.workers = append(s.workers, asks, other)
		time.Sleep(2 * time.Second)
		asks.mu.Lock()
		c := asks.conn
		asks.mu.Unlock()
		c.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_SimulateJob{SimulateJob: &livekit.SimulateJobRequest{Room: &livekit.Room{Name: "standup"}}}})
		time.Sleep(time.Minute)
		if len(asks.agents()) != 1 || asks.assigned.Load() != 1 || other.assigned.Load() != 0 {
			t.Errorf("agents %v; jobs given: %d, to the other worker %d", asks.agents(), asks.assigned.Load(), other.assigned.Load())
		}
	})
}

// An agent may join its job's room, and may reconnect to the room that it was already in.
func TestRoomOf(t *testing.T) {
	withFixture(t, func(t *testing.T, _ *fixture, m *member) {
		const key = "RM_1/AD_1/0/"
		run := &meshpb.AgentRun{Number: 1, Job: &livekit.Job{Id: "AJ_1", State: &livekit.JobState{Status: livekit.JobStatus_JS_RUNNING}}}
		first := &auth.Claims{Job: &auth.Job{Key: key, Run: 1}}
		back := &auth.Claims{Job: first.Job, Session: &auth.Session{Room: "RM_2"}}
		for _, over := range []bool{false, true} {
			run.Stopped = over
			m.agents.write(key, run)
			if sid, ok := m.agents.RoomOf(first); sid != "RM_1" || ok == over {
				t.Errorf("first join, job over: %t: %s %t", over, sid, ok)
			}
			if sid, ok := m.agents.RoomOf(back); sid != "RM_2" || !ok {
				t.Errorf("comes back, job over: %t: %s %t", over, sid, ok)
			}
		}
	})
}
