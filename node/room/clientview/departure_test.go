package clientview

import (
	"testing"
	"time"

	"maille/proto/livekit"
)

func TestEarlierDeparturesHaveNoName(t *testing.T) {
	witness := left{visible: &livekit.ParticipantInfo{Identity: "w", Name: "Witness"}, at: time.UnixMilli(5000)}
	for joinedMs, want := range map[int64]string{4000: "Witness", 6000: ""} {
		got := witness.departureFor(&livekit.ParticipantInfo{JoinedAtMs: joinedMs})
		if got.Name != want || got.Identity != "w" {
			t.Errorf("a client that joined at %d ms gets %v", joinedMs, got)
		}
	}
}
