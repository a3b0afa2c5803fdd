package rights

import (
	"testing"
	"time"

	meetpb "maille/proto/meet"
)

func TestGroup(t *testing.T) {
	const opened, now = 1000, 5000
	groups := func(change func(*meetpb.Groups)) *meetpb.Groups {
		g := &meetpb.Groups{
			Groups: []*meetpb.Group{{Id: "x-1"}, {Id: "x-2"}}, OpenedMs: opened, Members: map[string]string{"a": "x-1"},
		}
		change(g)
		return g
	}
	open := groups(func(*meetpb.Groups) {})
	assigned := func(group string, ms int64) *meetpb.Decision { return &meetpb.Decision{Group: group, MadeMs: ms} }
	for _, tt := range []struct {
		name       string
		controls   Controls
		assignment *meetpb.Decision
		want       string
	}{
		{"no groups", Controls{}, nil, ""},
		{"a member", Controls{Groups: open}, nil, "x-1"},
		{"moved", Controls{Groups: open}, assigned("x-2", opened+1), "x-2"},
		{"moved to the main room", Controls{Groups: open}, assigned("", opened+1), ""},
		{"moved in earlier groups", Controls{Groups: open}, assigned("w-2", opened-1), "x-1"},
		{"moved by a node that knew only earlier groups", Controls{Groups: open}, assigned("w-2", opened+1), ""},
		{"before the timer", Controls{Groups: groups(func(g *meetpb.Groups) { g.EndsMs = now + 1 })}, nil, "x-1"},
		{"at the timer", Controls{Groups: groups(func(g *meetpb.Groups) { g.EndsMs = now })}, nil, ""},
		{"another round", Controls{Groups: groups(func(g *meetpb.Groups) { g.Round = 1 })}, nil, ""},
		{"the rooms have closed since", Controls{Groups: open, FinishedMs: opened}, nil, ""},
		{"a webinar has come and gone", Controls{Groups: open, Webinar: &meetpb.Decision{MadeMs: opened + 1}}, nil, ""},
	} {
		tt.controls.Meeting = new(meetpb.Meeting)
		for _, attendee := range []Attendee{"user-a", "host-a"} {
			s := Standing{Attendee: attendee, Assignment: tt.assignment}
			if got := tt.controls.Group(s, time.UnixMilli(now)); got != tt.want {
				t.Errorf("%s: %s is in %q, want %q", tt.name, attendee, got, tt.want)
			}
		}
	}
}
