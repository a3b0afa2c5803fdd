package egress

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"maille/bench/encoded"
	"maille/bench/fasttest"
	"maille/node/room/media"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// A participant falls back from one video codec to another. Every file has one video track, and together they show all
// flashes.
func TestCodecChange(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	encoded.Need(t)
	const length = 3 * time.Second
	first, second := encoded.Make(t, "video/AV1", length), encoded.Make(t, "video/VP8", length)
	for transcodes, want := range map[bool][]int{true: {6}, false: {3, 3}} {
		var files []*livekit.FileInfo
		inMesh(t, func(m *virtual) {
			n := m.node("paris")
			n.service.workspace.skipComposition = !transcodes
			owner := n.tracks[2].Owner
			n.tracks = n.tracks[:2]
			id := m.begin("paris", &livekit.EgressInfo{Request: &livekit.EgressInfo_Participant{
				Participant: &livekit.ParticipantEgressRequest{
					Identity: owner.Identity, FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "talk"}},
				},
			}})
			for i, mime := range []string{"video/AV1", "video/VP8"} {
				sent := track.New(relay.TrackID(mime), relay.Video, mime)
				defer sent.Close()
				info := &livekit.TrackInfo{Sid: mime, Type: livekit.TrackType_VIDEO}
				tracks := []media.Recordable{{Owner: owner, Info: info, Track: sent}}
				n.recorder.Load().Changed(tracks, []*livekit.ParticipantInfo{owner})
				n.players["cleo"] = encoded.NewPlayer(t, sent, 0)
				time.Sleep(100 * time.Millisecond)
				m.speak("cleo", [][]encoded.Packet{first, second}[i])
			}
			m.stop("paris", id)
			for !ended(m.get("paris", id)) {
				time.Sleep(time.Second)
			}
			files = m.get("paris", id).FileResults
		}, "paris")
		if len(files) != len(want) {
			t.Fatalf("transcodes: %v: %v", transcodes, files)
		}
		for i, f := range files {
			streams, err := exec.CommandContext(t.Context(), "ffprobe", "-v", "error", "-of", "csv=p=0",
				"-show_entries", "stream=codec_type", f.Location).Output()
			got := encoded.Flashes(t, f.Location)
			if len(got) != want[i] || strings.Count(string(streams), "video") != 1 {
				t.Errorf("%s has flashes at %v, and the streams %q, %v", f.Filename, got, streams, err)
			}
			if off := encoded.Length(t, f.Location) - time.Duration(f.Duration); off.Abs() > 100*time.Millisecond {
				t.Errorf("the duration of %s is off by %v", f.Filename, off)
			}
		}
	}
}
