package credentials

import (
	"testing"

	"maille/proto/livekit"
)

func TestCallerKeepsTheirDigits(t *testing.T) {
	for _, tt := range []struct{ name, shown, given, want string }{
		{"not named yet", "Phone 3602", "", "Ann (Phone 3602)"},
		{"a withheld number", "Phone", "", "Ann (Phone)"},
		{"named again", "Bob (Phone 3602)", "Bob", "Ann (Phone 3602)"},
		{"after a name with other digits", "Bob (Phone 1111) (Phone 3602)", "Bob (Phone 1111)", "Ann (Phone 3602)"},
		{"joining the next room", "Phone 3602", "Ann", "Ann (Phone 3602)"},
		{"joining it after being named Phone", "Phone 3602", "Phone", "Ann (Phone 3602)"},
	} {
		p := &livekit.ParticipantInfo{Name: tt.shown, Attributes: map[string]string{livekit.NameAttribute: tt.given}}
		NameCaller(p, "Ann")
		if p.Name != tt.want || p.Attributes[livekit.NameAttribute] != "Ann" {
			t.Errorf("%s: %v, want %s", tt.name, p, tt.want)
		}
	}
}
