package agent

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/fasttest"
	"maille/proto/livekit"
)

func TestSpentDispatchesMakeWay(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for name, spend := range map[string]func(*member, *scriptedWorker, *livekit.AgentDispatch){
		"finished": func(_ *member, w *scriptedWorker, _ *livekit.AgentDispatch) {
			w.report(w.accept("").Job.Id, livekit.JobStatus_JS_SUCCESS)
		},
		"rejected, as by La Suite Meet's agents": func(_ *member, w *scriptedWorker, _ *livekit.AgentDispatch) {
			w.answer(&livekit.AvailabilityResponse{Terminate: true})
		},
		"deleted": func(m *member, w *scriptedWorker, d *livekit.AgentDispatch) {
			w.Close(0, "")
			if _, err := m.agents.delete(m.w.t.Context(), &livekit.DeleteAgentDispatchRequest{Room: d.Room, DispatchId: d.Id}); err != nil {
				m.w.t.Fatal(err)
			}
		},
		"never accepted": func(_ *member, w *scriptedWorker, _ *livekit.AgentDispatch) { w.Close(0, "") },
	} {
		t.Run(name, func(t *testing.T) {
			withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
				w := m.scribe()
				running, waiting := m.dispatch("standup", "scribe"), m.dispatch("standup", "translator")
				s.attend(w.accept("scribe"))
				for range maxDispatches + 10 {
					spend(m, w, m.dispatch("standup", "scribe"))
					time.Sleep(time.Second)
				}
				if n := m.agents.dispatches.CountUnder(""); n != maxDispatches {
					t.Errorf("%d dispatches are stored, want %d", n, maxDispatches)
				}
				for _, d := range []*livekit.AgentDispatch{running, waiting} {
					if _, ok := m.agents.dispatches.Get(dispatchID(m.Room("standup"), d)); !ok {
						t.Errorf("the unfinished dispatch of %s was removed", d.AgentName)
					}
				}
			})
		})
	}
}

func TestRefusedDispatchRemovesNothing(t *testing.T) {
	withNode(t, nil, func(t *testing.T, _ *fixture, m *member) {
		w := m.scribe()
		m.dispatch("standup", "scribe")
		w.answer(&livekit.AvailabilityResponse{Terminate: true})
		time.Sleep(2 * time.Minute)
		var err error
		for i := 0; err == nil; i++ {
			_, err = m.agents.create(t.Context(), &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: fmt.Sprint(i), Metadata: fmt.Sprintf("%500000d", i)})
		}
		if status.Code(err) != codes.ResourceExhausted || m.agents.describe(m.Room("standup"))[0].AgentName != "scribe" {
			t.Errorf("the finished dispatch is gone, or the error is wrong: %v", err)
		}
	})
}
