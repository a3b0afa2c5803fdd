package history

import (
	"fmt"
	"strings"
	"testing"
)

func TestOverloadInvariants(t *testing.T) {
	ann := func(e Event) Event {
		e.Page, e.Identity, e.Sid = "ann1", "ann", "PA_ann"
		return e
	}
	bob := func(at Time) Event {
		return Event{Kind: Sampled, At: at, Identity: "bob", Track: "TR", Participants: []Participant{{Identity: "bob", Muted: map[string]bool{"TR": false}}}}
	}
	starve := func(node string) Event { return Event{Kind: Fault, Name: Overloaded, Node: node, Until: 30_000} }
	asked := ann(Event{Kind: Interrupted, At: 16_000, Node: "n1", Reason: askedToMove})
	for want, change := range map[string]change{
		"[]":               with(),
		"moved 2 times":    with(asked),
		"lasting overload": edit(Fault, func(e *Event) { e.At = 10_000 }),
		"overloaded too":   with(starve("n2")),
		"lost its session": with(ann(Event{Kind: Ended, At: 17_000})),
		"did not hear":     with(ann(Event{Kind: Sampled, At: 17_500}), bob(17_500)),
	} {
		got := Check(change([]Event{
			starve("n1"), ann(Event{Kind: Joined}), ann(Event{Kind: Sampled, At: 16_000, Hears: []string{"bob"}}), bob(16_000),
			asked, ann(Event{Kind: Resumed, At: 16_200, Node: "n2"}), ann(Event{Kind: Sampled, At: 16_500}), bob(16_500),
		})).Violations
		if !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}
