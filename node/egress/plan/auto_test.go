package plan

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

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
		participant := Auto(event, auto).GetParticipant().FileOutputs[0].Filepath
		event.Event = events.TrackPublished
		if track := Auto(event, auto).GetTrack().GetFile().Filepath; participant != want[0] || track != want[1] {
			t.Errorf("%q becomes %q and %q", path, participant, track)
		}
	}
}

func TestAutomaticNamesOfLiveOutputs(t *testing.T) {
	event := &livekit.WebhookEvent{Event: events.TrackPublished, Room: new(livekit.Room), Track: &livekit.TrackInfo{Sid: "TR_1"}}
	for given, want := range map[string]string{
		`{"segments":{}}`: `{"segments":{"filename_prefix":"{room_name}-{track_id}"}}`,
		`{"segments":{"playlist_name":"tv/a.m3u8","live_playlist_name":"b"}}`: `{"segments":{"playlist_name":"tv/a-{track_id}.m3u8","live_playlist_name":"b-{track_id}"}}`,
		`{"images":{"filename_prefix":"stills/"}}`:                            `{"images":{"filename_prefix":"stills/{room_name}-{track_id}"}}`,
	} {
		in, out := new(livekit.Output), new(livekit.Output)
		if err := errors.Join(protojson.Unmarshal([]byte(given), in), protojson.Unmarshal([]byte(want), out)); err != nil {
			t.Fatal(err)
		}
		auto := &livekit.RoomEgress{TrackEgress: &livekit.TrackEgressConfig{Outputs: []*livekit.Output{in}}}
		if got := Auto(event, auto).GetEgress().Outputs[0]; !proto.Equal(got, out) {
			t.Errorf("%s becomes %v", given, got)
		}
	}
}

func TestCheckAuto(t *testing.T) {
	for settings, want := range map[string]string{
		`{}`: "",
		`{"room":{"file_outputs":[{}]},"participant":{"file_outputs":[{}]},"tracks":{}}`: "",
		`{"room":{"layout":"grid"}}`:               "egress.room: file_outputs",
		`{"participant":{}}`:                       "egress.participant: file_outputs",
		`{"participant":{"segment_outputs":[{}]}}`: "",
		`{"room_egress":{"template":{},"outputs":[{"file":{}}]},"participant_egress":{"outputs":[{"file":{}}]}}`: "",
		`{"track_egress":{"outputs":[{"images":{}}]}}`:                                                           "",
		`{"track_egress":{"outputs":[{"file":{"file_type":"OGG"}}]}}`:                                            "",
		`{"track_egress":{}}`: "egress.track_egress: file_outputs",
		`{"track_egress":{"outputs":[{"file":{}}]},"tracks":{}}`:               "mutually exclusive",
		`{"track_egress":{"outputs":[{"file":{}}],"storage":{"azure":{}}}}`:    "azure is not supported",
		`{"room_egress":{"outputs":[{"file":{}}]}}`:                            "egress.room_egress: template or media",
		`{"participant_egress":{"capture_data":true,"outputs":[{"file":{}}]}}`: "data tracks cannot be recorded",
		`{"tracks":{"s3":{}}}`:           "egress.tracks: s3.bucket",
		`{"tracks":{"filepath":"../a"}}`: "outside the recording directory",
		`{"tracks":{"gcp":{}}}`:          "gcp is not supported", // and does not fall back to the local disk
	} {
		auto := new(livekit.RoomEgress)
		if err := protojson.Unmarshal([]byte(settings), auto); err != nil {
			t.Fatal(err)
		}
		if err := CheckAuto(auto); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", settings, err, want)
		}
	}
}

func TestAutomaticPreset(t *testing.T) {
	const preset = livekit.EncodingOptionsPreset_H264_1080P_30
	event := &livekit.WebhookEvent{Event: events.Joined, Room: new(livekit.Room), Participant: new(livekit.ParticipantInfo)}
	auto := &livekit.RoomEgress{Participant: &livekit.AutoParticipantEgress{Options: &livekit.AutoParticipantEgress_Preset{Preset: preset}}}
	if got := Auto(event, auto).GetParticipant().GetPreset(); got != preset {
		t.Errorf("the preset is %v", got)
	}
}
