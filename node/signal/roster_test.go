package signal

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func TestEncodedJoinHasTheCurrentRoster(t *testing.T) {
	var e RosterEncoder
	ann, bob := &livekit.ParticipantInfo{Sid: "PA_ann"}, &livekit.ParticipantInfo{Sid: "PA_bob"}
	changed := &livekit.ParticipantInfo{Sid: "PA_ann", Metadata: strings.Repeat("x", 20_000)}
	for i, others := range [][]*livekit.ParticipantInfo{nil, {ann}, {ann, bob}, {changed, bob}, {bob}} {
		join, got := &livekit.JoinResponse{PingTimeout: 4}, new(livekit.SignalResponse)
		b, err := e.encodeJoin(join, others)
		if err == nil {
			err = proto.Unmarshal(b, got)
		}
		if join.OtherParticipants = others; err != nil || !proto.Equal(got.GetJoin(), join) {
			t.Errorf("join %d differs after decoding: %v", i, err)
		}
	}
}
