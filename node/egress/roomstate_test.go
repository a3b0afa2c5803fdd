package egress

import (
	"testing"

	"maille/node/egress/plan"
	"maille/proto/livekit"
)

func TestOnlyARecordedParticipantCanBeLost(t *testing.T) {
	ann := []*livekit.ParticipantInfo{{Identity: "ann"}}
	for lost, want := range map[string]bool{"ann": true, "bob": false} {
		r := &roomState{plan: &plan.Plan{Identity: "ann"}}
		r.update(nil, ann)
		r.lose(lost)
		if r.update(nil, nil); r.scene().Lost != want {
			t.Errorf("after the loss of %s, Lost is %t", lost, !want)
		}
		r.update(nil, ann)
		if r.update(nil, nil); r.scene().Lost {
			t.Errorf("the loss of %s outlasts a return and a departure", lost)
		}
	}
}
