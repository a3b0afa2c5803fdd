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
