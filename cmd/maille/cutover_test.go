package main

import (
	"strings"
	"testing"

	cutoverpb "maille/proto/cutover"
)

func TestCutoverStatusText(t *testing.T) {
	var out strings.Builder
	err := printCutover(&out, &cutoverpb.Status{
		Summary: &cutoverpb.Summary{
			Rule: &cutoverpb.Rule{Share: 10, Rooms: []string{"pilot-*"}}, MailleRooms: 3, LivekitRooms: 27, LivekitAnswers: true,
			WaitingFor: []string{"a share of 100%", "27 rooms to end"},
		},
		Maille: &cutoverpb.Traffic{Joins: 5, FailedJoins: 1, AnswerSeconds: 0.1}, Livekit: new(cutoverpb.Traffic),
	})
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"10% of new rooms, plus those named pilot-*", "3 on maille, 27 on LiveKit", "waiting for a share of 100%, 27 rooms to end",
		"maille 5 1 (20.0%) 25.0ms 0 0 0 0", "livekit 0 0 - 0 0 0 0",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
}
