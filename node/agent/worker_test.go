package agent

import (
	"math"
	"strings"
	"testing"
	"unicode/utf8"

	"maille/node/agent/jobplan"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// Values reported by a worker are sanitized so that they can be stored and compared.
func TestWorkerMessages(t *testing.T) {
	withFixture(t, func(t *testing.T, _ *fixture, m *member) {
		h := &jobplan.Held{Run: &meshpb.AgentRun{Job: &livekit.Job{Id: "AJ_1"}}}
		w := &worker{service: m.agents, info: new(meshpb.AgentWorker), held: map[string]*jobplan.Held{"key": h}}
		w.handle(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateJob{UpdateJob: &livekit.UpdateJobStatus{
			JobId: "AJ_1", Status: livekit.JobStatus_JS_FAILED, Error: "x" + strings.Repeat("é", maxError),
		}}})
		if h.Status != livekit.JobStatus_JS_FAILED || len(h.Error) != maxError-1 || !utf8.ValidString(h.Error) {
			t.Errorf("status %v, error of %d bytes, valid: %t", h.Status, len(h.Error), utf8.ValidString(h.Error))
		}
		for load, want := range map[float64]float32{0.5: 0.5, 7: 1, -1: 0, math.Inf(1): 1, math.NaN(): 1} {
			w.handle(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateWorker{UpdateWorker: &livekit.UpdateWorkerStatus{Load: float32(load)}}})
			if w.info.Load != want {
				t.Errorf("load %v counts as %v, want %v", load, w.info.Load, want)
			}
		}
	})
}
