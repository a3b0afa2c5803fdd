package registry

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func TestRuleKeepsItsRecordingSecrets(t *testing.T) {
	bucket := &livekit.AutoTrackEgress_S3{S3: &livekit.S3Upload{Bucket: "calls", Secret: "planted"}}
	stored := &livekit.SIPDispatchRuleInfo{
		RoomConfig: &livekit.RoomConfiguration{Egress: &livekit.RoomEgress{Tracks: &livekit.AutoTrackEgress{Output: bucket}}},
	}
	shown := unmarked(proto.CloneOf(stored))
	if got := shown.RoomConfig.Egress.Tracks.GetS3().Secret; got != "{secret}" {
		t.Errorf("a response has the secret %q", got)
	}
	if restoreSecrets(nil, proto.CloneOf(shown)) == nil {
		t.Error("a new rule may have a placeholder as its secret")
	}
	if err := restoreSecrets(stored, shown); err != nil || !proto.Equal(shown, stored) {
		t.Errorf("the rule was sent back, and became %v: %v", shown, err)
	}
}
