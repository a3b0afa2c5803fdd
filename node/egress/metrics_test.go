package egress

import (
	"testing"

	"maille/node/egress/statemachine"
	"maille/proto/livekit"
)

// wantEnded checks that the running nodes have counted the given endings, and no others.
func (m *mesh) wantEnded(endings ...ending) {
	m.t.Helper()
	var got, want [numEndings]uint64
	for _, e := range endings {
		want[e]++
	}
	for _, n := range m.nodes {
		for e, count := range n.service.Stats().Ended {
			got[e] += count
		}
	}
	if got != want {
		m.t.Errorf("endings by %v: %v, want %v", endingLabels, got, want)
	}
}

func TestEndingOf(t *testing.T) {
	const complete, failed = livekit.EgressStatus_EGRESS_COMPLETE, livekit.EgressStatus_EGRESS_FAILED
	for _, tt := range []struct {
		status livekit.EgressStatus
		err    statemachine.Reason
		want   ending
	}{
		{livekit.EgressStatus_EGRESS_LIMIT_REACHED, "", endedComplete},
		{complete, statemachine.ReasonStorage, endedIncomplete},
		{failed, statemachine.ReasonStorage, endedFailed},
		{livekit.EgressStatus_EGRESS_ABORTED, lostBeforeStored, endedFailed},
		{complete, statemachine.ReasonCodec, endedUnsupported},
		{failed, statemachine.ReasonEncrypted, endedUnsupported},
	} {
		if got := endingOf(&livekit.EgressInfo{Status: tt.status, Error: string(tt.err)}); got != tt.want {
			t.Errorf("%v with error %q is %s, want %s", tt.status, tt.err, endingLabels[got], endingLabels[tt.want])
		}
	}
}

func TestStartFailuresAreCounted(t *testing.T) {
	inMesh(t, func(m *virtual) {
		n := m.node("paris")
		refuse := func(what string, info *livekit.EgressInfo, want uint64) {
			if _, err := n.service.StartRecording(m.t.Context(), info); err == nil || n.service.Stats().StartFailures != want {
				m.t.Errorf("%s: %v, with %d failures, want %d", what, err, n.service.Stats().StartFailures, want)
			}
		}
		refuse("an unknown room", trackRequest("other", "ann"), 0)
		n.tracks[1].Info.Encryption = livekit.Encryption_GCM
		refuse("an encrypted track", trackRequest("standup", "bob"), 0)
		n.service.Leave()
		refuse("no node", trackRequest("standup", "ann"), 1)
	}, "paris")
}
