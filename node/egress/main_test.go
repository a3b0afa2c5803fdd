package egress

import (
	"testing"

	"go.uber.org/goleak"

	"maille/proto/livekit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func composite(r *livekit.RoomCompositeEgressRequest) *livekit.EgressInfo {
	return &livekit.EgressInfo{RoomName: "a/../b", RoomId: "RM_1", Request: &livekit.EgressInfo_RoomComposite{RoomComposite: r}}
}

func output(f *livekit.EncodedFileOutput) []*livekit.EncodedFileOutput {
	return []*livekit.EncodedFileOutput{f}
}
