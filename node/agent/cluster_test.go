package agent

import (
	"bytes"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func (m *member) dispatch(room, agent string) *livekit.AgentDispatch {
	m.w.t.Helper()
	d, err := m.agents.create(m.w.t.Context(), &livekit.CreateAgentDispatchRequest{Room: room, AgentName: agent})
	if err != nil {
		m.w.t.Fatal(err)
	}
	return d
}

func (w *fixture) addWorker(name string, node int) *fakeWorker {
	p := w.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: name}, node)
	w.workers = append(w.workers, p)
	return p
}

// A dispatch works without a quorum and is committed later, under the same keys that older releases use.
func TestDispatchWithoutQuorum(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		p, room := s.addWorker("scribe", 0), s.open("standup", "paris")
		s.net.SetQuorum(false)
		d := s.node("lyon").dispatch("standup", "scribe")
		time.Sleep(time.Minute)
		keys := []string{"agent/dispatch/" + room.Sid + "/" + d.Id, "agent/job/" + room.Sid + "/" + d.Id + "/0/"}
		if len(p.agents()) != 1 || m.node.State().Entry(keys[0]) != nil {
			t.Fatalf("without a quorum: agents %v, committed %v", p.agents(), m.node.State().Entry(keys[0]))
		}
		s.net.SetQuorum(true)
		time.Sleep(time.Minute)
		for _, key := range keys {
			if m.node.State().Entry(key) == nil {
				t.Errorf("%s is not committed", key)
			}
		}
		if len(p.agents()) != 1 || p.assigned.Load() != 1 {
			t.Errorf("with a quorum: agents %v, %d assignments", p.agents(), p.assigned.Load())
		}
	})
}

// Running, completed and stopped jobs cause no writes, messages or decoding while nothing changes.
func TestIdlePasses(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		p := s.addWorker("scribe", 0)
		deleted := m.dispatch("standup", "scribe")
		m.dispatch("standup", "scribe")
		m.dispatch("review", "scribe")
		time.Sleep(5 * passInterval)
		for identity := range s.participantsOf("review") {
			s.leave("review", identity, livekit.DisconnectReason_CLIENT_INITIATED)
		}
		if _, err := m.agents.delete(t.Context(), &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: deleted.Id}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		caches := func() (decodeCache[*meshpb.AgentRun], decodeCache[*livekit.AgentDispatch], *livekit.AgentDispatch) {
			synctest.Wait()
			m.agents.mu.Lock() // makes these reads happen before the next pass
			defer m.agents.mu.Unlock()
			return m.agents.decodedRuns, m.agents.decodedDispatches, m.agents.configured[m.Room("standup")][0]
		}
		traffic := func() [3]int { return [3]int{s.net.Commits(), s.net.Messages("entries"), s.net.Messages(channelName)} }
		runs, dispatches, configured := caches()
		before := traffic()
		if len(runs) != 3 || len(dispatches) != 3 || len(p.agents()) != 1 {
			t.Fatalf("%d runs, %d dispatches, agents %v", len(runs), len(dispatches), p.agents())
		}
		time.Sleep(stoppedTTL / 2)
		if traffic() != before {
			t.Errorf("commits, announcements and worker lists grew from %v to %v", before, traffic())
		}
		if r, d, c := caches(); !maps.Equal(runs, r) || !maps.Equal(dispatches, d) || configured != c {
			t.Error("a pass decoded something that had not changed")
		}
		time.Sleep(stoppedTTL)
		if runs, _, _ := caches(); len(runs) != 2 {
			t.Errorf("%d runs after the stopped one has expired, want 2", len(runs))
		}
	})
}

func (w *fixture) participantsOf(room string) map[string]*livekit.ParticipantInfo {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.participants[room])
}

func TestQuotas(t *testing.T) {
	defer func(d, r store.Kind) { dispatchKind, runKind = d, r }(dispatchKind, runKind)
	dispatchKind.MaxEntries, runKind.MaxEntries = 2, 1
	synctest.Test(t, func(t *testing.T) {
		s, log := newFixture(t), new(bytes.Buffer)
		defer s.shutdown()
		s.log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelError})
		s.start("paris")
		m, p := s.node("paris"), s.addWorker("scribe", 0)
		m.dispatch("standup", "scribe")
		time.Sleep(2 * passInterval)
		m.dispatch("review", "scribe")
		_, err := m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "review"})
		if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), "quota for agent dispatches") {
			t.Errorf("one dispatch too many: %v", err)
		}
		synctest.Sleep(warnInterval / 2)
		if p.offers.Load() != 1 || strings.Count(log.String(), "quota for agent jobs") != 1 {
			t.Errorf("one job too many: %d offers, log:\n%s", p.offers.Load(), log)
		}
		s.close("standup")
		time.Sleep(stoppedTTL + 2*time.Minute)
		if len(s.participantsOf("review")) != 1 {
			t.Error("the waiting job did not start when the quota allowed it")
		}
	})
}

// The assigner is the first live node, in name order, that serves the room. Release 37e0fa4 picks the same node.
func TestAssigner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t, "brest", "lyon", "nancy", "paris")
		defer s.shutdown()
		record := &meshpb.Room{Serving: map[string]*meshpb.NodeList{"a": {Nodes: []string{"paris"}}, "b": {Nodes: []string{"lyon", "brest"}}}}
		for _, want := range []string{"brest", "lyon", "paris", ""} {
			time.Sleep(assignerDelay + time.Second)
			for name, m := range s.nodes {
				if got := m.agents.assigns(record); got != (name == want) {
					t.Errorf("%s assigns: %v, but the assigner must be %q", name, got, want)
				}
			}
			s.kill(want)
		}
	})
}

// If the link between the assigner and a worker's node breaks, the worker keeps its job but receives no new ones.
func TestBrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t, nodeNames...)
		defer s.shutdown()
		m := s.node("lyon")
		far := s.addWorker("scribe", 2)
		m.dispatch("standup", "scribe")
		time.Sleep(5 * passInterval)
		near := s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: "scribe", load: 0.9}, 1)
		s.workers = append(s.workers, near)
		s.net.Cut("lyon", "paris")
		s.mu.Lock()
		clear(s.participants["standup"]) // lyon no longer sees the agent
		s.mu.Unlock()
		time.Sleep(2 * reassignDelay)
		if near.assigned.Load() != 0 {
			t.Error("the job was reassigned although its worker's node is alive")
		}
		m.dispatch("review", "scribe")
		time.Sleep(3 * passInterval)
		if far.assigned.Load() != 1 || near.assigned.Load() != 1 {
			t.Errorf("%d jobs behind the broken link and %d on this side, want 1 and 1", far.assigned.Load(), near.assigned.Load())
		}
	})
}

func TestEmptyWorkerListIsSent(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		for name, remove := range map[string]func(*fakeWorker){
			"the worker leaves": (*fakeWorker).kill,
			"its node restarts": func(p *fakeWorker) {
				s.net.Cut("lyon", "paris")
				p.kill()
				s.kill("lyon")
				s.start("lyon")
				s.net.Heal("lyon", "paris")
			},
		} {
			p := s.addWorker("scribe", 0)
			time.Sleep(passInterval)
			before := len(m.agents.allWorkers())
			remove(p)
			time.Sleep(passInterval)
			if after := len(m.agents.allWorkers()); before != 1 || after != 0 {
				t.Errorf("%s: %d workers before and %d after", name, before, after)
			}
		}
	})
}

// A node that was paused writes a job's first run after the second has started.
func TestLateWriteOfAnEarlierRun(t *testing.T) {
	withFixture(t, func(t *testing.T, s *fixture, m *member) {
		first := s.addWorker("scribe", 0)
		d := m.dispatch("standup", "scribe")
		time.Sleep(5 * passInterval)
		key := m.Room("standup").Sid + "/" + d.Id + "/0/"
		earlier := m.agents.run(key)
		second := s.addWorker("scribe", 1)
		first.kill()
		time.Sleep(time.Minute)
		later := m.agents.run(key)
		m.agents.write(key, earlier)
		time.Sleep(time.Minute)
		got := m.agents.run(key)
		if later.Number != 2 || got.Job.Id != later.Job.Id || second.assigned.Load() != 1 || len(second.agents()) != 1 {
			t.Errorf("%d assignments, agents %v, and the run is %v", second.assigned.Load(), second.agents(), got)
		}
	})
}

// A second assigner would offer the job again, and count a death against it.
func TestBriefOutageKeepsTheAssigner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFixture(t, "lyon", "paris")
		defer s.shutdown()
		p := s.addWorker("scribe", 1)
		s.open("standup", "lyon", "paris")
		time.Sleep(time.Minute)
		s.net.Cut("lyon", "paris")
		halfway := time.After(assignerDelay / 2)
		s.node("paris").dispatch("standup", "scribe") // blocks for 1 s without a quorum
		<-halfway
		if p.offers.Load() != 0 {
			t.Error("paris assigned a job as soon as it suspected lyon")
		}
		time.Sleep(assignerDelay + passInterval)
		if p.assigned.Load() != 1 {
			t.Errorf("%d assignments after the delay, want 1", p.assigned.Load())
		}
	})
}
