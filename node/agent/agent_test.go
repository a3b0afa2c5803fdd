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
	towns = []string{"brest", "lyon", "paris"}
	names = []string{"standup", "review"}
	folk  = []string{"ann", "bob"}
)

// step is something that happens. A and B choose to what.
type step struct {
	Do   string
	A, B int
}

// steps are what can happen, the usual things more often.
var steps = strings.Fields(`open open end join join join leave dispatch delete subtitles notes kill-worker disconnect disconnect
	kill kill start start cut cut heal pass pass pass pass`)

// In any order of joins, deaths and reconnects, every job that is due runs exactly once in the end.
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

// play returns what is wrong after these steps and some quiet minutes.
func play(script []step) string {
	s := stage{world: newWorld(towns...), dispatches: make(map[string]string)}
	defer s.end()
	for i := range names {
		s.take(step{"open", i, i})
		s.take(step{"dispatch", i, i})
		s.take(step{"join", 2, i})
		s.take(step{[]string{"subtitles", "notes"}[i], i, 0})
	}
	for _, step := range script {
		s.take(step)
	}
	for i, a := range towns {
		if s.node(a) == nil {
			s.start(a)
		}
		for _, b := range towns[:i] {
			s.heal(a, b)
		}
	}
	s.take(step{Do: "subtitles"})
	s.take(step{Do: "notes"})
	time.Sleep(5 * time.Minute)
	if got, want := fmt.Sprint(s.running()), fmt.Sprint(s.due()); got != want {
		return fmt.Sprintf("running: %s\n    due: %s", got, want)
	}
	return ""
}

type stage struct {
	*world
	programs   []*program
	dispatches map[string]string // room by id
}

func (s *stage) end() {
	for _, p := range s.programs {
		p.kill()
	}
	for _, name := range towns {
		s.kill(name)
		_ = s.disks[name].Close()
	}
}

func (s *stage) take(do step) {
	node, room, who, ctx := towns[do.A%len(towns)], names[do.B%len(names)], folk[do.A%len(folk)], context.Background()
	switch do.Do {
	case "open":
		s.open(room, node, towns[do.B%len(towns)])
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
		s.programs = append(s.programs, s.run(&program{kind: livekit.JobType_JT_ROOM, name: "subtitles", reports: do.B%2 == 0}, do.A))
	case "notes":
		s.programs = append(s.programs, s.run(&program{kind: livekit.JobType_JT_PUBLISHER, reports: do.B%2 == 0}, do.A))
	case "kill-worker":
		if do.A < len(s.programs) {
			s.programs[do.A].kill()
			s.programs = slices.Delete(s.programs, do.A, do.A+1)
		}
	case "disconnect":
		if do.A < len(s.programs) {
			s.programs[do.A].disconnect()
		}
	case "kill":
		s.kill(node)
	case "start":
		if s.node(node) == nil {
			s.start(node)
		}
	case "cut":
		s.sever(node, towns[do.B%len(towns)])
	case "heal":
		s.heal(node, towns[do.B%len(towns)])
	case "pass":
		time.Sleep(time.Duration(do.A*do.A*do.B) * 200 * time.Millisecond)
	}
}

// running counts how many processes do each job.
func (s *stage) running() map[string]int {
	out := make(map[string]int)
	for _, p := range s.programs {
		p.mu.Lock()
		for _, job := range p.jobs {
			out[fmt.Sprint(job.Room.Sid, " ", job.AgentName, " ", job.DispatchId, " ", job.Participant.GetSid())]++
		}
		p.mu.Unlock()
	}
	return out
}

// due has a 1 for each job that somebody should do.
func (s *stage) due() map[string]int {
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
		people, _ := m.Participants(record)
		for _, p := range people {
			if p.Kind == livekit.ParticipantInfo_STANDARD && len(p.Tracks) > 0 {
				out[fmt.Sprint(record.Sid, "  ", unnamed, " ", p.Sid)] = 1
			}
		}
	}
	return out
}
