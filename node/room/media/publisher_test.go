package media

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Nodes running the previous release interpret an empty permission as allowing everyone.
func TestDenyAllPermissionIsNotEmpty(t *testing.T) {
	p := &Publisher{Permission: new(livekit.SubscriptionPermission)}
	m := &roster.Member{Member: &roompb.Member{Info: new(livekit.ParticipantInfo)}}
	p.Describe(m)
	if proto.Size(m.Permission) == 0 || !m.Restricted() || m.Permits(&livekit.ParticipantInfo{Identity: "bob", Sid: "PA_bob"}, "TR_1") {
		t.Errorf("reported permission %v", m.Permission)
	}
}
