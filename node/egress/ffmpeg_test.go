package egress

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	"maille/node/egress/file"
	"maille/node/egress/plan"
	"maille/node/feature"
	"maille/proto/livekit"
	"maille/relay/codec"
)

// Without ffmpeg, requests that need it are rejected up front instead of after the meeting, and a single participant is
// recorded in the published codecs.
func TestWithoutFFmpeg(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	s := open(t, t.TempDir(), nil, 0).service
	for fileType, want := range map[livekit.EncodedFileType]codes.Code{livekit.EncodedFileType_MP3: codes.FailedPrecondition, livekit.EncodedFileType_MP4: codes.OK} {
		p := &plan.Plan{Identity: "ann", FileType: fileType}
		err := s.workspace.checkCapable(p)
		if status.Code(err) != want || want != codes.OK && !strings.Contains(err.Error(), "apt-get install ffmpeg") {
			t.Errorf("%v: %v", fileType, err)
		}
		if _, ok := p.Converts([]file.Track{{Codec: codec.VP8}}, checkFFmpeg); ok && want == codes.OK {
			t.Errorf("%v: converted", fileType)
		}
	}
}

// A node whose ffmpeg lacks an encoder refuses the recordings that need it, and a node outside the room is asked next.
func TestIncompleteFFmpeg(t *testing.T) {
	encoded.Need(t)
	complete, _ := exec.LookPath("ffmpeg")
	dir := t.TempDir()
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	// The nodes share a PATH, so after the first of them has asked, the script turns into a complete ffmpeg.
	script := fmt.Sprintf(`#!/bin/sh
if [ "$2" = -encoders ] && [ ! -e "$0.asked" ]; then touch "$0.asked"; touch -t 200001010000 "$0"; exit; fi
exec %s "$@"`, complete)
	inConfiguredMesh(t, func(_ string, d *feature.Deps) { d.Config.Region = "fr" }, func(m *virtual) {
		info := composite(&livekit.RoomCompositeEgressRequest{AudioOnly: true, FileOutputs: output(new(livekit.EncodedFileOutput))})
		info.RoomName = "standup"
		m.settle() // the nodes ask ffmpeg when they start
		if err := os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte(script), 0o700); err != nil {
			m.t.Fatal(err)
		}
		m.unserve("paris")
		time.Sleep(time.Second)
		if got := m.owner(m.begin("lyon", info)); got != "paris" {
			m.t.Errorf("%s records", got)
		}
	}, "lyon", "paris")

	if err := os.WriteFile(filepath.Join(dir, "ffmpeg"), []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	err := new(workspace).checkCapable(&plan.Plan{File: true})
	if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), "the encoder libx264") || !strings.Contains(err.Error(), "the muxer mp4") {
		t.Errorf("got %v", err)
	}
}
