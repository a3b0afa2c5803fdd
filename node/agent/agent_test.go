package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

var (
	nodeNames  = []string{"brest", "lyon", "paris"}
	roomNames  = []string{"standup", "review"}
	identities = []string{"ann", "bob"}
)

// step is one event in a random script. A and B select its targets.
type step struct {
	Do   string
	A, B int
}

// steps lists the possible events. Common events are repeated so that they are drawn more often.
var steps = strings.Fields(`open open end join join join leave dispatch delete subtitles notes kill-worker disconnect disconnect
	kill kill start start cut cut heal pass pass pass pass`)

// After any sequence of joins, crashes and reconnects, every required job eventually runs exactly once.
func TestEveryJobRunsOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	drawn := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
		return step{rapid.SampledFrom(steps).Draw(t, "do"), rapid.IntRange(0, 5).Draw(t, "a"), rapid.IntRange(0, 5).Draw(t, "b")}
	}), 1, 30)
	rapid.Check(t, func(r *rapid.T) {
		script, wrong := drawn.Draw(r, "steps"), ""
		synctest.Test(t, func(t *testing.T) { wrong = play(script) })
		if wrong != "" {
			r.Fatal(wrong)
		}
	})
}

// play runs the script, lets the cluster settle for a few minutes, and returns a description of any mismatch.
func play(script []step) string {
	s := fixture{cluster: newCluster(nodeNames...), dispatches: make(map[string]string)}
	defer s.shutdown()
	for i := range roomNames {
		s.apply(step{"open", i, i})
		s.apply(step{"dispatch", i, i})
		s.apply(step{"join", 2, i})
		s.apply(step{[]string{"subtitles", "notes"}[i], i, 0})
	}
	for _, step := range script {
		s.apply(step)
	}
	for i, a := range nodeNames {
		if s.node(a) == nil {
			s.start(a)
		}
		for _, b := range nodeNames[:i] {
			s.heal(a, b)
		}
	}
	s.apply(step{Do: "subtitles"})
	s.apply(step{Do: "notes"})
	time.Sleep(5 * time.Minute)
	if got, want := fmt.Sprint(s.running()), fmt.Sprint(s.expected()); got != want {
		return fmt.Sprintf("running: %s\n    due: %s", got, want)
	}
	return ""
}

type fixture struct {
	*cluster
	workers    []*fakeWorker
	dispatches map[string]string // room name, by dispatch ID
}

func (s *fixture) shutdown() {
	for _, p := range s.workers {
		p.kill()
	}
	for _, name := range nodeNames {
		s.kill(name)
		_ = s.disks[name].Close()
	}
}

func (s *fixture) apply(do step) {
	node, room, who, ctx := nodeNames[do.A%len(nodeNames)], roomNames[do.B%len(roomNames)], identities[do.A%len(identities)], context.Background()
	switch do.Do {
	case "open":
		s.open(room, node, nodeNames[do.B%len(nodeNames)])
	case "end":
		s.close(room)
	case "join":
		s.join(room, &livekit.ParticipantInfo{Identity: who, Tracks: make([]*livekit.TrackInfo, do.A/2%2)})
	case "leave":
		s.leave(room, who, livekit.DisconnectReason_CLIENT_INITIATED)
	case "dispatch":
		if m := s.any(do.A); m != nil && m.Room(room) != nil {
			if d, err := m.agents.create(ctx, &livekit.CreateAgentDispatchRequest{Room: room, AgentName: "subtitles"}); err == nil {
				s.dispatches[d.Id] = room
			}
		}
	case "delete":
		for i, id := range slices.Sorted(maps.Keys(s.dispatches)) {
			if m := s.any(do.A); m != nil && i == do.B {
				_, _ = m.agents.delete(ctx, &livekit.DeleteAgentDispatchRequest{Room: s.dispatches[id], DispatchId: id})
			}
		}
	case "subtitles":
		s.workers = append(s.workers, s.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: "subtitles", reports: do.B%2 == 0}, do.A))
	case "notes":
		s.workers = append(s.workers, s.run(&fakeWorker{kind: livekit.JobType_JT_PUBLISHER, reports: do.B%2 == 0}, do.A))
	case "kill-worker":
		if do.A < len(s.workers) {
			s.workers[do.A].kill()
			s.workers = slices.Delete(s.workers, do.A, do.A+1)
		}
	case "disconnect":
		if do.A < len(s.workers) {
			s.workers[do.A].disconnect()
		}
	case "kill":
		s.kill(node)
	case "start":
		if s.node(node) == nil {
			s.start(node)
		}
	case "cut":
		s.sever(node, nodeNames[do.B%len(nodeNames)])
	case "heal":
		s.heal(node, nodeNames[do.B%len(nodeNames)])
	case "pass":
		time.Sleep(time.Duration(do.A*do.A*do.B) * 200 * time.Millisecond)
	}
}

// running returns the number of processes running each job.
func (s *fixture) running() map[string]int {
	out := make(map[string]int)
	for _, p := range s.workers {
		p.mu.Lock()
		for _, job := range p.jobs {
			out[fmt.Sprint(job.Room.Sid, " ", job.AgentName, " ", job.DispatchId, " ", job.Participant.GetSid())]++
		}
		p.mu.Unlock()
	}
	return out
}

// expected maps each job that should be running to 1.
func (s *fixture) expected() map[string]int {
	out := make(map[string]int)
	m := s.any(0)
	for record := range m.Rooms() {
		unnamed := ""
		for _, d := range m.agents.describe(record) {
			if d.AgentName == "subtitles" {
				out[fmt.Sprint(record.Sid, " subtitles ", d.Id, " ")] = 1
			} else {
				unnamed = d.Id
			}
		}
		participants, _ := m.Participants(record)
		for _, p := range participants {
			if p.Kind == livekit.ParticipantInfo_STANDARD && len(p.Tracks) > 0 {
				out[fmt.Sprint(record.Sid, "  ", unnamed, " ", p.Sid)] = 1
			}
		}
	}
	return out
}
