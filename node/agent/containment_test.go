package agent

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// withNode runs do against one node, whose dependencies configure can change.
func withNode(t *testing.T, configure func(*feature.Deps), do func(t *testing.T, s *fixture, m *member)) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t)
		defer s.shutdown()
		if configure != nil {
			s.configure = configure
		}
		s.start("paris")
		do(t, s, s.node("paris"))
	})
}

// enrol runs a worker on the first live node, and waits until it has registered.
func (w *fixture) enrol(p *fakeWorker) *fakeWorker {
	w.workers = append(w.workers, w.run(p, 0))
	time.Sleep(2 * passInterval)
	return p
}

func (p *fakeWorker) say(m *livekit.WorkerMessage) {
	p.mu.Lock()
	c := p.conn
	p.mu.Unlock()
	c.send(m)
	time.Sleep(2 * passInterval)
}

func simulateJob(room string) *livekit.WorkerMessage {
	return &livekit.WorkerMessage{Message: &livekit.WorkerMessage_SimulateJob{SimulateJob: &livekit.SimulateJobRequest{Room: &livekit.Room{Name: room}}}}
}

// job returns the job of a room's only dispatch.
func (m *member) job(room string) *livekit.Job {
	return m.agents.describe(m.Room(room))[0].State.Jobs[0]
}

func TestRevokedWorker(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		p := s.enrol(&fakeWorker{})
		s.open("before", "paris")
		time.Sleep(3 * passInterval)
		s.keys.Use(&auth.Ring{API: map[string]auth.APIKey{"key": {Secret: secret, State: auth.Closed}}})
		s.open("after", "paris")
		p.say(simulateJob("after"))
		if p.offers.Load() != 1 || len(p.agents()) != 1 || len(m.agents.localWorkers()) != 1 {
			t.Errorf("with a revoked key: %d offers, agents %v, workers %v", p.offers.Load(), p.agents(), m.agents.localWorkers())
		}
		if _, err := s.keys.Verify(p.token.Load().(string)); auth.KindOf(err) != auth.WithdrawnKey {
			t.Errorf("the job's token: %v", err)
		}
		s.keys.Use(&auth.Ring{API: map[string]auth.APIKey{"key": {Secret: secret, State: auth.Ended}}})
		time.Sleep(3 * passInterval)
		if left := m.agents.localWorkers(); len(left) != 0 {
			t.Errorf("after --now: %v", left)
		}
	})
}

func TestScopedWorker(t *testing.T) {
	withNode(t, func(d *feature.Deps) {
		d.Config.Scopes = config.Scopes{{Name: "meet", Keys: []string{"meet"}, Rooms: []string{"meet-*"}}}
	}, func(t *testing.T, s *fixture, m *member) {
		p := s.enrol(&fakeWorker{key: "meet"})
		s.open("meet-1", "paris")
		s.open("cabinet", "paris")
		p.say(simulateJob("cabinet"))
		if p.offers.Load() != 1 || len(s.participantsOf("meet-1")) != 1 || len(m.agents.runs.List("")) != 1 {
			t.Fatalf("%d offers, runs %v", p.offers.Load(), m.agents.runs.List(""))
		}
		s.enrol(&fakeWorker{})
		job := m.job("cabinet")
		p.say(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateJob{UpdateJob: &livekit.UpdateJobStatus{JobId: job.Id, Status: livekit.JobStatus_JS_SUCCESS}}})
		if got := m.job("cabinet").State; got.Status != livekit.JobStatus_JS_RUNNING || got.WorkerId != job.State.WorkerId {
			t.Errorf("a worker of another scope changed the job to %v", got)
		}
	})
}

func TestSimulatedJobTokenCannotRegister(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, _ *member) {
		p := s.enrol(&fakeWorker{name: "scribe"})
		p.say(simulateJob("standup"))
		if c, err := s.keys.Verify(p.token.Load().(string)); err != nil || c.Video.Agent || time.Until(c.Expires) > time.Hour {
			t.Errorf("%+v, %v", c, err)
		}
	})
}

func TestLargeRoomsLeaveAReserve(t *testing.T) {
	defer func(d, r store.Kind) { dispatchKind, runKind = d, r }(dispatchKind, runKind)
	dispatchKind.MaxBytes, runKind.MaxBytes = 8<<20, 2<<20
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		s.enrol(&fakeWorker{name: "scribe"})
		var last *livekit.AgentDispatch
		fill := func(room string, size int) (count int) {
			for ; ; count++ {
				d, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: room, AgentName: "scribe", Metadata: strings.Repeat("m", size)})
				if err != nil {
					if status.Code(err) != codes.ResourceExhausted {
						t.Fatal(err)
					}
					return count
				}
				last = d
			}
		}
		if got := fill("large", 512<<10); got != 3 {
			t.Errorf("one room holds %d dispatches of 512 KiB", got)
		}
		for i := range 3 {
			for _, size := range []int{512 << 10, 32 << 10} {
				fill(fmt.Sprint("large", i), size)
			}
		}
		time.Sleep(3 * passInterval)
		if _, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "scribe", Metadata: strings.Repeat("m", 15<<10)}); err != nil {
			t.Error(err)
		}
		time.Sleep(3 * passInterval)
		if len(s.participantsOf("standup")) != 1 {
			t.Error("the ordinary room has no agent")
		}
		for _, u := range m.deps.Store.Usage() {
			if u.Bytes > u.MaxBytes*6/10 {
				t.Errorf("large rooms hold %d of %d bytes of %s", u.Bytes, u.MaxBytes, u.Name)
			}
		}
		if _, err := m.agents.delete(t.Context(), &livekit.DeleteAgentDispatchRequest{Room: last.Room, DispatchId: last.Id}); err != nil {
			t.Error(err)
		}
	})
}

// The worker's node fails or shuts down twice before the agent has joined.
func TestJobFailsAfterTwoDeaths(t *testing.T) {
	for _, crash := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := newFixture(t, "brest", "lyon", "paris")
			defer s.shutdown()
			m := s.node("paris")
			m.dispatch("standup", "scribe")
			for _, name := range []string{"brest", "lyon"} {
				p := s.enrol(&fakeWorker{name: "scribe", stalls: true})
				time.Sleep(2 * reassignDelay)
				if p.assigned.Load() != 1 {
					t.Fatalf("the worker on %s got %d jobs", name, p.assigned.Load())
				}
				if !crash {
					_ = s.node(name).agents.Close()
					time.Sleep(time.Second) // as long as the store may take to flush
				}
				s.kill(name)
				p.kill()
			}
			p := s.enrol(&fakeWorker{name: "scribe"})
			time.Sleep(time.Minute)
			if state := m.job("standup").State; (len(p.agents()) == 0) != crash || strings.Contains(state.Error, "two nodes failed") != crash {
				t.Errorf("crash %t: agents %v, job %v", crash, p.agents(), state)
			}
		})
	}
}

// The same count applies to nodes that die while they offer the job.
func TestJobFailsAfterTwoAskersDied(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		d := m.dispatch("standup", "scribe")
		m.agents.write(m.Room("standup").Sid+"/"+d.Id+"/0/", &meshpb.AgentRun{
			Number: 2, Deaths: 1, Asker: "lyon", Job: &livekit.Job{Id: "AJ_1", DispatchId: d.Id, State: new(livekit.JobState)},
		})
		p := s.enrol(&fakeWorker{name: "scribe"})
		time.Sleep(2 * time.Minute)
		if state := m.job("standup").State; p.offers.Load() != 0 || state.Status != livekit.JobStatus_JS_FAILED {
			t.Errorf("%d offers, job %v", p.offers.Load(), state)
		}
	})
}

// poisonLog panics when a message is logged with the agent name or room "poison".
type poisonLog struct {
	slog.Handler
	message  string
	poisoned bool
}

func (poisonLog) Enabled(context.Context, slog.Level) bool { return true }

func (h poisonLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.poisoned = h.poisoned || strings.Contains(fmt.Sprint(attrs), "=poison")
	return h
}

func (h poisonLog) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		h.poisoned = h.poisoned || a.Value.String() == "poison"
		return true
	})
	if h.poisoned && r.Message == h.message {
		panic("injected")
	}
	return nil
}

// poisonRooms panics when the participants of the room "poison" are listed.
type poisonRooms struct{ feature.Rooms }

func (r poisonRooms) Participants(record *meshpb.Room) ([]*livekit.ParticipantInfo, error) {
	if record.Name == "poison" {
		panic("injected")
	}
	return r.Rooms.Participants(record)
}

func TestPanicFailsOneUnit(t *testing.T) {
	for _, where := range []string{"agent worker registered", "agent job assigned", "agent worker requested a job", "room"} {
		monitor := fault.NewMonitor(slog.New(slog.DiscardHandler))
		withNode(t, func(d *feature.Deps) {
			d.Faults, d.Log = monitor, slog.New(poisonLog{message: where})
			if where == "room" {
				d.Rooms = poisonRooms{d.Rooms}
			}
		}, func(t *testing.T, s *fixture, m *member) {
			s.enrol(&fakeWorker{name: "scribe"})
			s.enrol(&fakeWorker{name: "poison"}).say(simulateJob("poison"))
			if _, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{
				Room: "poison", AgentName: "poison", RestartPolicy: livekit.JobRestartPolicy_JRP_NEVER,
			}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * passInterval)
			m.dispatch("standup", "scribe")
			time.Sleep(3 * passInterval)
			if counts := monitor.Counts(); counts["agent_job"] == 0 || counts["service"] != 0 || len(s.participantsOf("standup")) != 1 {
				t.Errorf("%s: panics %v, participants of the other room %v", where, counts, s.participantsOf("standup"))
			}
			switch where {
			case "agent worker registered":
				if workers := m.agents.localWorkers(); len(workers) != 1 {
					t.Errorf("workers %v", workers)
				}
			case "agent job assigned":
				if state := m.job("poison").State; state.Status != livekit.JobStatus_JS_FAILED || state.Error != fault.ErrPanic.Error() {
					t.Errorf("job %v", state)
				}
			}
		})
	}
}
