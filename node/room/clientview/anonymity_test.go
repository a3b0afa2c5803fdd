package clientview

import (
	"testing"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Ann was listed before the webinar, and left. She returns as an attendee, and her node then fails.
func TestAudienceLearnsOfNoAttendeesArrivalOrLoss(t *testing.T) {
	ann := func(sid, part string) *roster.Member {
		return &roster.Member{Member: &roompb.Member{History: new(roompb.History), Info: &livekit.ParticipantInfo{
			Sid: sid, Identity: "ann", Name: "Ann", Attributes: map[string]string{livekit.WebinarAttribute: part},
		}}}
	}
	p, now := NewParticipants(roster.New()), time.Unix(1, 0)
	apply := func(c roster.Change) []Update {
		updates, _ := p.Change([]roster.Change{c}, now)
		now = now.Add(AbsenceTimeout)
		return append(updates, p.Overdue(now)...)
	}
	before, attendee := ann("PA_1", ""), ann("PA_2", livekit.Audience)
	apply(roster.Change{New: before})
	apply(roster.Change{Old: before, Reason: livekit.DisconnectReason_CLIENT_INITIATED})
	for _, c := range []roster.Change{{New: attendee}, {Old: attendee}} {
		updates := apply(c)
		hosts, audience := Messages(updates, Viewer{}), Messages(updates, Viewer{Audience: true})
		if len(hosts) != 1 || len(audience) != 0 {
			t.Errorf("the hosts get %v, and the audience %v", hosts, audience)
		}
	}
}
