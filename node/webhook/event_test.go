package webhook

import (
	"testing"

	"maille/node/util/rendezvous"
	"maille/proto/livekit"
)

// Nodes running different releases must compute the same event keys and the same ranking.
func TestKeyAndScoreAreStable(t *testing.T) {
	if got := Key(&Event{At: 255, Target: targetID("http://meet"), Id: "EV_1"}); got != "00000000000000ff03c42d386742103cEV_1" {
		t.Error(got)
	}
	if got := score(rendezvous.Hash("standup"), rendezvous.Hash("paris")); got != 10513903916414771066 {
		t.Error(got)
	}
}

func TestRoomOf(t *testing.T) {
	for want, e := range map[string]*livekit.WebhookEvent{
		"a": {Room: &livekit.Room{Name: "a"}}, "EG_1": {EgressInfo: &livekit.EgressInfo{EgressId: "EG_1", RoomName: "b"}},
		"c": {Job: &livekit.Job{Room: &livekit.Room{Name: "c"}}}, "EV_1": {Id: "EV_1"},
	} {
		if got := roomOf(e); got != want {
			t.Errorf("%v is of room %q", e, got)
		}
	}
}
