package media

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestEmptyPermissionDeniesAllOnOtherNodes(t *testing.T) {
	p := &Publisher{Permission: new(livekit.SubscriptionPermission)}
	m := &roster.Member{Member: &roompb.Member{Info: new(livekit.ParticipantInfo)}}
	p.Describe(m)
	if sent, err := proto.Marshal(m.Member); err != nil || proto.Unmarshal(sent, m.Member) != nil {
		t.Fatal("the member cannot be sent")
	}
	if !m.Restricted() || m.Permits(&livekit.ParticipantInfo{Identity: "bob", Sid: "PA_bob"}, "TR_1") {
		t.Errorf("reported permission %v", m.Permission)
	}
}
