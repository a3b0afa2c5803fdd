package history

import (
	"slices"
	"testing"
)

func TestHybridInvariants(t *testing.T) {
	set := func(key, value string) change { return edit(Service, func(e *Event) { e.Entries[key] = value }) }
	show := func(key, value string) change {
		return edit(View, func(e *Event) { e.Participants[0].State[key] = value })
	}
	moved := func(h []Event) []Event {
		return set("room/bob", "m-group-x-1")(edit(View, func(e *Event) { e.Room = "m-group-x-1" })(h))
	}
	sent := Event{Kind: Call, Name: SendToGroup, Identity: "bob", Value: "1", Since: 2000, At: 2100}
	accepted := sent
	accepted.Reason, accepted.Since, accepted.At = Accepted, 3000, 3100
	for name, tc := range map[string]struct {
		change change
		want   []Invariant
	}{
		"healthy":                 {with(), nil},
		"private chat returns":    {show(PrivateChat, "true"), []Invariant{Controls}},
		"mode is lost":            {show(Companion, ""), []Invariant{Companions}},
		"moved without accepting": {moved, []Invariant{Companions}},
		"moved after accepting":   {func(h []Event) []Event { return moved(with(accepted)(h)) }, nil},
		"acceptance is lost":      {with(accepted), []Invariant{Groups}},
		"name is lost":            {show(OwnName, "bob (guest)"), []Invariant{Names}},
		"guest mark is lost":      {show(OwnName, "bob v0"), []Invariant{Names}},
		"name is not listed":      {set("names/bob", "bob"), []Invariant{Names}},
		"another name is listed":  {set("names/bob", "eve v1,bob v0"), []Invariant{Names}},
	} {
		c := newChecker(tc.change([]Event{
			{Kind: Joined, Page: "bob1", Sid: "PA_1"},
			{Kind: Call, Name: SitAtTable, Identity: "bob", Since: 1000, At: 1100},
			{Kind: Call, Name: Rename, Identity: "bob", Sid: "PA_1", Value: "bob v0"},
			sent,
			{Kind: View, Page: "bob1", Identity: "bob", Room: "m", Participants: []Participant{{
				Identity: "bob",
				State:    map[string]string{OwnName: "bob v0 (guest)", Companion: "true", PrivateChat: "false"},
			}}},
			{Kind: Service, Reason: "approval", Entries: map[string]string{
				Recording: "false", PrivateChat: "false", "room/bob": "m", "names/bob": "bob,bob v0",
			}},
		}))
		c.checkService()
		if !slices.EqualFunc(c.Violations, tc.want, func(v Violation, i Invariant) bool { return v.Invariant == i }) {
			t.Errorf("%s: %v, want %v", name, c.Violations, tc.want)
		}
	}
}
