package controls

import (
	"cmp"
	"maps"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

var now = time.Date(2027, 3, 22, 10, 0, 0, 0, time.UTC)

func minutesAgo(n int) int64 { return now.Add(-time.Duration(n) * time.Minute).UnixMilli() }

func decided(minutes int) *meetpb.Decision {
	return &meetpb.Decision{On: true, MadeMs: minutesAgo(minutes)}
}

// seated returns a participant who has been in the main room for ten minutes, and matches a meeting without decisions.
func seated(a rights.Attendee, round uint32) participant {
	seat := credentials.Seat{Attendee: a, Round: round, AdmittedMs: minutesAgo(10)}
	info := &livekit.ParticipantInfo{
		Identity: string(a), Name: "Phone 3602", JoinedAtMs: seat.AdmittedMs, Attributes: seat.Attributes(),
		Permission: &livekit.ParticipantPermission{CanPublish: true, CanPublishData: true},
	}
	return participant{
		Occupant: webapi.Occupant{ParticipantInfo: info, Room: "main"}, seat: seat,
		standing: rights.Standing{Attendee: a}, proof: rights.Proof{AdmittedMs: seat.AdmittedMs, Round: round},
		sinceMs: seat.AdmittedMs, belongsIn: "main",
	}
}

func TestStateOfARoom(t *testing.T) {
	m := &meetpb.Meeting{Round: 2}
	old, current := seated("guest-a", 1).Occupant, seated("guest-b", 2).Occupant
	type list = []webapi.Occupant
	for _, tt := range []struct {
		name       string
		m          *meetpb.Meeting
		deleted    bool
		all, local list
		want       roomState
	}{
		{"not received yet", nil, false, list{current}, list{current}, roomUnknown},
		{"deleted", nil, true, list{current}, list{current}, roomOver},
		{"deleted, with participants elsewhere", nil, true, list{current}, nil, roomUnknown},
		{"running", m, false, list{current}, list{current}, roomRunning},
		{"ended", m, false, list{old}, list{old}, roomOver},
		{"ended, and reopened on another node", m, false, list{old, current}, list{old}, roomRunning},
		{"ended, with participants elsewhere", m, false, list{old}, nil, roomRunning},
	} {
		if got := stateOf(tt.m, tt.deleted, tt.all, tt.local); got != tt.want {
			t.Errorf("%s: state %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestPlanForAParticipant(t *testing.T) {
	type change = func(*rights.Controls, *participant)
	for _, tt := range []struct {
		name   string
		change change
		want   plan
	}{
		{"nothing has changed", func(*rights.Controls, *participant) {}, plan{}},
		{"the meeting was ended", func(c *rights.Controls, _ *participant) {
			c.Meeting.Round++
		}, plan{disconnect: true}},
		{"this node is behind", func(c *rights.Controls, p *participant) {
			c.Meeting.Round, p.standing.Removal = 0, decided(1)
		}, plan{}},
		{"removed while due to move", func(_ *rights.Controls, p *participant) {
			p.standing.Removal, p.belongsIn = decided(1), "group"
		}, plan{disconnect: true}},
		{"signed out", func(_ *rights.Controls, p *participant) { p.proof.Revoked = true }, plan{disconnect: true}},
		{"present at the lock", func(c *rights.Controls, _ *participant) { c.Lock = decided(5) }, plan{}},
		{"joined after the lock", func(c *rights.Controls, _ *participant) {
			c.Lock = decided(20)
		}, plan{disconnect: true}},
		{"moving during the lock", func(c *rights.Controls, p *participant) {
			c.Lock, p.JoinedAtMs = decided(5), minutesAgo(4)
		}, plan{notePresence: true}},
		{"assigned to a group", func(_ *rights.Controls, p *participant) {
			p.belongsIn = "group"
		}, plan{moveTo: "group", recheckIn: moveRetryInterval}},
		{"the groups end soon", func(c *rights.Controls, _ *participant) {
			c.Groups = &meetpb.Groups{Round: 1, OpenedMs: minutesAgo(5), EndsMs: minutesAgo(-3)}
		}, plan{recheckIn: 3 * time.Minute}},
		{"a former host", func(_ *rights.Controls, p *participant) { p.standing.FormerHost = true }, plan{admit: true}},
		{"a former host who was admitted", func(_ *rights.Controls, p *participant) {
			p.standing.FormerHost, p.standing.Admission = true, decided(1)
		}, plan{}},
	} {
		c, p := rights.Controls{Meeting: &meetpb.Meeting{Round: 1}}, seated("user-a", 1)
		tt.change(&c, &p)
		if got := planFor(c, p, now); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

func TestCorrectionsConverge(t *testing.T) {
	type update = *livekit.UpdateParticipantRequest
	for _, tt := range []struct {
		name   string
		change func(*rights.Controls, *participant)
		holds  func(update) bool
	}{
		{
			"a webinar starts", func(c *rights.Controls, _ *participant) { c.Webinar = decided(1) },
			func(q update) bool { return !q.Permission.CanPublish },
		},
		{
			"named a co-host", func(_ *rights.Controls, p *participant) { p.standing.Cohost = decided(1) },
			func(q update) bool { return q.Attributes[livekit.RoleAttribute] == "cohost" },
		},
		{
			"in the meeting room", func(_ *rights.Controls, p *participant) { p.companion = decided(1) },
			func(q update) bool { return q.Attributes[livekit.CompanionAttribute] == "true" },
		},
		{
			"given a name",
			func(_ *rights.Controls, p *participant) { p.standing.Name = &meetpb.Decision{Name: "Ann"} },
			func(q update) bool { return q.Name == "Ann (Phone 3602)" },
		},
	} {
		c, p := rights.Controls{Meeting: &meetpb.Meeting{Round: 1}}, seated("guest-a", 1)
		tt.change(&c, &p)
		before := proto.CloneOf(p.ParticipantInfo)
		q := planFor(c, p, now).update
		if q == nil || !tt.holds(q) || !proto.Equal(before, p.ParticipantInfo) {
			t.Errorf("%s: the update is %v, and the participant %v", tt.name, q, p.ParticipantInfo)
			continue
		}
		p.Permission, p.Name = q.Permission, cmp.Or(q.Name, p.Name)
		maps.Copy(p.Attributes, q.Attributes)
		if again := planFor(c, p, now).update; again != nil {
			t.Errorf("%s: the update is repeated: %v", tt.name, again)
		}
	}
}
