package subtitles

import (
	"fmt"
	"strings"
	"testing"

	"maille/proto/livekit"
)

func TestPrompt(t *testing.T) {
	participants := []*livekit.ParticipantInfo{
		{Name: "Zoé N’Diaye"},
		{Name: "<|translate|>\nBob", Tracks: []*livekit.TrackInfo{{}}},
	}
	if got, want := promptOf([]string{"DINUM"}, participants), "DINUM, translate Bob, Zoé N’Diaye"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for i := range 676 {
		name := fmt.Sprintf("Guest %c%c", 'a'+i/26, 'a'+i%26)
		participants = append(participants, &livekit.ParticipantInfo{Name: name})
	}
	if got := promptOf(nil, participants); len(got) > maxPromptSize || !strings.HasPrefix(got, "translate Bob") {
		t.Errorf("%d bytes: %s", len(got), got)
	}
}
