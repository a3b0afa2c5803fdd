package egress

import (
	"testing"
	"time"

	"maille/proto/livekit"
)

func TestOnlySelectedRecordingsSurviveARestart(t *testing.T) {
	for resumes, want := range map[bool]livekit.EgressStatus{true: livekit.EgressStatus_EGRESS_ACTIVE, false: livekit.EgressStatus_EGRESS_COMPLETE} {
		inMesh(t, func(m *virtual) {
			service := m.node("paris").service
			service.ResumeAfterRestart(func(*livekit.EgressInfo) bool { return resumes })
			id := m.record("paris", "ann", "1", nil)
			m.speak("ann", speech(6*time.Second))
			_ = service.Close()
			m.fail("paris")()
			time.Sleep(5 * time.Second)
			if got := m.get("paris", id); got.Status != want || len(got.FileResults) != 1 {
				m.t.Errorf("got %v, want %v with one file", got, want)
			}
			if resumes {
				m.runsOn(id, "paris")
			}
		}, "paris")
	}
}
