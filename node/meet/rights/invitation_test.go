package rights

import (
	"fmt"
	"testing"
	"time"

	meetpb "maille/proto/meet"
)

func TestInvitation(t *testing.T) {
	const opened = 1000
	now := time.UnixMilli(5000)
	for _, tt := range []struct {
		name                 string
		endsMs               int64
		assignment           *meetpb.Decision
		invited, group, home string
	}{
		{"at the opening", 0, nil, "x-1", "", "x-1"},
		{"accepted in earlier groups", 0, &meetpb.Decision{Group: "w-1", MadeMs: opened - 1}, "x-1", "", "x-1"},
		{"accepted", 0, &meetpb.Decision{Group: "x-1", Home: "x-1", MadeMs: opened + 1}, "", "x-1", "x-1"},
		{"reassigned", 0, &meetpb.Decision{Invited: "x-2", Home: "x-2", MadeMs: opened + 1}, "x-2", "", "x-2"},
		{"reassigned by v1.3.0", 0, &meetpb.Decision{Group: "x-2", MadeMs: opened + 1}, "", "x-2", "x-2"},
		{"assigned to the main room", 0, &meetpb.Decision{MadeMs: opened + 1}, "", "", ""},
		{"invited by a node that is behind", 0, &meetpb.Decision{Invited: "w-1", MadeMs: opened + 1}, "", "", ""},
		{"closed", opened + 1, nil, "", "", "x-1"},
	} {
		c := Controls{Meeting: new(meetpb.Meeting), Groups: &meetpb.Groups{
			Groups: []*meetpb.Group{{Id: "x-1"}, {Id: "x-2"}}, OpenedMs: opened, EndsMs: tt.endsMs,
			Invited: map[string]string{"a": "x-1"},
		}}
		s := Standing{Attendee: "guest-a", Assignment: tt.assignment}
		got := [...]string{c.Invitation(s, now), c.Group(s, now), c.HomeGroup(s)}
		if want := [...]string{tt.invited, tt.group, tt.home}; got != want {
			t.Errorf("%s: the invitation, the group and the home are %q, want %q", tt.name, got, want)
		}
		for _, id := range []string{"", "x-1", "x-2"} {
			if want := id != "" && (id == tt.invited || id == tt.group); c.MayEnterGroup(s, id, now) != want {
				t.Errorf("%s: may enter %q: %t", tt.name, id, !want)
			}
		}
	}
}

func TestToInvite(t *testing.T) {
	c := Controls{Meeting: new(meetpb.Meeting), Groups: &meetpb.Groups{
		Groups: []*meetpb.Group{{Id: "x-1"}}, OpenedMs: 1, Members: map[string]string{"away": "x-1", "busy": "x-1"},
	}}
	companions := map[string]bool{"table": true, "away": true, "signer": true}
	guest := func(person string) Standing { return Standing{Attendee: Attendee("guest-" + person)} }
	interpreter := func(person string) Standing {
		return Standing{Attendee: guest(person).Attendee, Interpreter: &meetpb.Decision{On: true, MadeMs: 1}}
	}
	for _, tt := range []struct {
		name   string
		movers []Standing
		want   string
	}{
		{"no companion", []Standing{guest("remote")}, "[]"},
		{"a companion", []Standing{guest("table")}, "[guest-table]"},
		{"a companion in a group", []Standing{guest("away")}, "[]"},
		{"an interpreter alone", []Standing{interpreter("i")}, "[]"},
		{"a companion's interpreter", []Standing{interpreter("i"), guest("table")}, "[guest-i guest-table]"},
		{"one who is in a group", []Standing{interpreter("busy"), guest("table")}, "[guest-table]"},
		{"one whom another needs", []Standing{interpreter("i"), guest("table"), guest("remote")}, "[guest-table]"},
		{"one who is a companion", []Standing{interpreter("signer"), guest("remote")}, "[guest-signer]"},
	} {
		if got := fmt.Sprint(c.ToInvite(tt.movers, companions, time.UnixMilli(2))); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}
