package egress

import (
	"testing"

	"maille/node/room/events"
	"maille/proto/livekit"
)

// Automatic recordings of different participants or tracks never get the same file name.
func TestAutomaticNames(t *testing.T) {
	event := &livekit.WebhookEvent{Room: &livekit.Room{Name: "standup"}, Participant: &livekit.ParticipantInfo{Identity: "ann"}, Track: &livekit.TrackInfo{Sid: "TR_1"}}
	for path, want := range map[string][2]string{
		"":                          {"", ""},
		"all/":                      {"all/", "all/"},
		"talk.ogg":                  {"talk-{publisher_identity}-{time}.ogg", "talk-{track_id}.ogg"},
		"{publisher_identity}":      {"{publisher_identity}-{time}", "{publisher_identity}-{track_id}"},
		"{utc}/{track_id}":          {"{utc}/{track_id}-{publisher_identity}", "{utc}/{track_id}"},
		"v1.2/{publisher_identity}": {"v1.2/{publisher_identity}-{time}", "v1.2/{publisher_identity}-{track_id}"},
	} {
		auto := &livekit.RoomEgress{
			Participant: &livekit.AutoParticipantEgress{FileOutputs: output(&livekit.EncodedFileOutput{Filepath: path})}, Tracks: &livekit.AutoTrackEgress{Filepath: path},
		}
		event.Event = events.Joined
		participant := autoEgress(event, auto).GetParticipant().FileOutputs[0].Filepath
		event.Event = events.TrackPublished
		if track := autoEgress(event, auto).GetTrack().GetFile().Filepath; participant != want[0] || track != want[1] {
			t.Errorf("%q becomes %q and %q", path, participant, track)
		}
	}
}
