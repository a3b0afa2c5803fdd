package attendance

import (
	"strings"
	"testing"

	meetpb "maille/proto/meet"
)

func TestFormerNames(t *testing.T) {
	for history, want := range map[string]string{
		"a":               "",
		"a a":             "",
		"a b b":           "a",
		"a b a":           "b",
		"a b a b c":       "a b",
		"a b c d e f g h": "a d e f g",
	} {
		var visit *meetpb.Visit
		for name := range strings.FieldsSeq(history) {
			visit = &meetpb.Visit{Name: name, FormerNames: formerNames(visit, name)}
		}
		if got := strings.Join(visit.FormerNames, " "); got != want {
			t.Errorf("after %q, the former names are %q, want %q", history, got, want)
		}
	}
}

func TestStoredVisitsOfOneUserGetOnePseudonym(t *testing.T) {
	visits := []*meetpb.Visit{
		{Attendee: "user-a", User: "ann"},
		{Attendee: "guest-b"},
		{Attendee: "host-c", User: "ann"},
		{Attendee: "guest-d"},
		{Attendee: "user-e", User: "eve"},
	}
	pseudonymize(visits)
	var got []string
	for _, v := range visits {
		got = append(got, v.Attendee+v.User)
	}
	if want := "user-a guest-b host-a guest-d user-e"; strings.Join(got, " ") != want {
		t.Errorf("listed %v, want %s", got, want)
	}
}
