package history

import (
	"slices"
	"testing"
)

func TestServiceInvariants(t *testing.T) {
	set := func(key, value string) change { return edit(Service, func(e *Event) { e.Entries[key] = value }) }
	for name, tc := range map[string]struct {
		change change
		want   []Invariant
	}{
		"healthy":             {with(), nil},
		"stranger enters":     {edit(Service, func(e *Event) { e.Reason = "admitted" }), []Invariant{Admission}},
		"guest is stranded":   {with(Event{Kind: Stranded}), []Invariant{Admission}},
		"removal is lost":     {set("user/eve", "admitted"), []Invariant{Admission}},
		"recording vanishes":  {set(Recording, "false"), []Invariant{Controls}},
		"host is told":        {edit(Service, func(e *Event) { e.Entries[Recording], e.ID = "false", "EG_1" }), nil},
		"no notice":           {with(Event{Kind: View}), []Invariant{Notice}},
		"guest is not listed": {with(Event{Kind: View, Identity: "bob", Recorded: true}), []Invariant{Attendance}},
		"message is lost":     {with(Event{Kind: Call, Name: KeepMessage, ID: "1"}), []Invariant{ChatHistory}},
		"server restarts":     {with(Event{Kind: Call, Name: KeepMessage, ID: "1"}, Event{Kind: Fault, Name: Down}), []Invariant{ChatHistory}},
		"audience publishes":  {with(Event{Kind: View, Recorded: true, Participants: []Participant{{Identity: "guest-a", Cameras: []string{"TR_1"}}}}), []Invariant{Audience}},
		"file is missing":     {set("file/a", "missing"), []Invariant{Files}},
		"file is not listed":  {edit(Service, func(e *Event) { e.Unlisted = 1 }), []Invariant{Files}},
	} {
		c := &checker{Report{Counts: make(Counts)}, make(map[Kind][]Event)}
		for _, e := range tc.change([]Event{
			{Kind: Call, Name: Toggle, Key: Recording, Value: "true"},
			{Kind: Call, Name: "RemoveParticipant", Identity: "eve"},
			{Kind: Service, Reason: "approval", Entries: map[string]string{Recording: "true", Webinar: "true", "user/eve": "removed", "file/a": "ready", "listed/bob": "false"}},
		}) {
			c.events[e.Kind] = append(c.events[e.Kind], e)
		}
		c.checkService()
		if !slices.EqualFunc(c.Violations, tc.want, func(v Violation, i Invariant) bool { return v.Invariant == i }) {
			t.Errorf("%s: %v, want %v", name, c.Violations, tc.want)
		}
	}
}
