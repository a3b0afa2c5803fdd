package footage

import (
	"encoding/json"
	"testing"
	"time"

	"maille/node/egress/file"
)

func TestRostersCombineWritersWhileTheyOverlap(t *testing.T) {
	r := newRosters([]part{{until: 20 * time.Second}, {until: time.Minute}})
	for _, tc := range []struct {
		from         int
		at           time.Duration
		listed, want string // one letter for each participant
	}{
		{0, 0, "abc", "abc"},
		{1, 10 * time.Second, "cd", "abcd"},
		{0, 12 * time.Second, "a", "acd"},
		{1, 30 * time.Second, "d", "d"},
		{1, 40 * time.Second, "", ""},
	} {
		list := []file.Participant{}
		for _, who := range tc.listed {
			list = append(list, file.Participant{Identity: string(who)})
		}
		data, _ := json.Marshal(file.Note{Participants: &list})
		var n file.Note
		if err := json.Unmarshal(r.combine(tc.from, file.Sample{Time: tc.at, Data: data}).Data, &n); err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, p := range *n.Participants {
			got += p.Identity
		}
		if got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
