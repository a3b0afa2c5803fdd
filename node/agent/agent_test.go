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

	"maille/bench/fasttest"
	_ "maille/bench/fixedseed"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) {
	fasttest.UseMemory()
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
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	drawn := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
		return step{rapid.SampledFrom(steps).Draw(t, "do"), rapid.IntRange(0, 5).Draw(t, "a"), rapid.IntRange(0, 5).Draw(t, "b")}
	}), 1, 30)
	rapid.Check(t, func(r *rapid.T) {
		script, wrong := drawn.Draw(r, "steps"), ""
		synctest.Test(t, func(t *testing.T) { wrong = play(t, script) })
		if wrong != "" {
			r.Fatal(wrong)
		}
	})
}

// play runs the script, lets the cluster settle for a few minutes, and returns a description of any mismatch.
func play(t *testing.T, script []step) string {
	s := newFixture(t, nodeNames...)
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
			s.net.Heal(a, b)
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

func (w *fixture) apply(do step) {
	node, room, who, ctx := nodeNames[do.A%len(nodeNames)], roomNames[do.B%len(roomNames)], identities[do.A%len(identities)], context.Background()
	switch do.Do {
	case "open":
		w.open(room, node, nodeNames[do.B%len(nodeNames)])
	case "end":
		w.close(room)
	case "join":
		w.join(room, &livekit.ParticipantInfo{Identity: who, Tracks: make([]*livekit.TrackInfo, do.A/2%2)})
	case "leave":
		w.leave(room, who, livekit.DisconnectReason_CLIENT_INITIATED)
	case "dispatch":
		if m := w.any(do.A); m != nil && m.Room(room) != nil {
			if d, err := m.agents.create(ctx, &livekit.CreateAgentDispatchRequest{Room: room, AgentName: "subtitles"}); err == nil {
				w.dispatches[d.Id] = room
			}
		}
	case "delete":
		for i, id := range slices.Sorted(maps.Keys(w.dispatches)) {
			if m := w.any(do.A); m != nil && i == do.B {
				_, _ = m.agents.delete(ctx, &livekit.DeleteAgentDispatchRequest{Room: w.dispatches[id], DispatchId: id})
			}
		}
	case "subtitles":
		w.workers = append(w.workers, w.run(&fakeWorker{kind: livekit.JobType_JT_ROOM, name: "subtitles", reports: do.B%2 == 0}, do.A))
	case "notes":
		w.workers = append(w.workers, w.run(&fakeWorker{kind: livekit.JobType_JT_PUBLISHER, reports: do.B%2 == 0}, do.A))
	case "kill-worker":
		if do.A < len(w.workers) {
			w.workers[do.A].kill()
			w.workers = slices.Delete(w.workers, do.A, do.A+1)
		}
	case "disconnect":
		if do.A < len(w.workers) {
			w.workers[do.A].disconnect()
		}
	case "kill":
		w.kill(node)
	case "start":
		if w.node(node) == nil {
			w.start(node)
		}
	case "cut":
		w.net.Cut(node, nodeNames[do.B%len(nodeNames)])
	case "heal":
		w.net.Heal(node, nodeNames[do.B%len(nodeNames)])
	case "pass":
		time.Sleep(time.Duration(do.A*do.A*do.B) * 200 * time.Millisecond)
	}
}

// running returns the number of processes running each job.
func (w *fixture) running() map[string]int {
	out := make(map[string]int)
	for _, p := range w.workers {
		p.mu.Lock()
		for _, job := range p.jobs {
			out[fmt.Sprint(job.Room.Sid, " ", job.AgentName, " ", job.DispatchId, " ", job.Participant.GetSid())]++
		}
		p.mu.Unlock()
	}
	return out
}

// expected maps each job that should be running to 1.
func (w *fixture) expected() map[string]int {
	out := make(map[string]int)
	m := w.any(0)
	for record := range m.node.State().Rooms() {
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
