package upgrade

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"maille/proto/livekit"
)

// maxRecordingGap is how much media a recording may lose per node restart: one chunk. Starting and stopping it
// gets the same allowance.
const maxRecordingGap = 5 * time.Second

// recording is a recording of the speaker.
type recording struct {
	id               string
	started, stopped time.Time
	restarts         int // of any node, while it was running
}

func startRecording(t *testing.T, via *node, output *livekit.EncodedFileOutput) *recording {
	t.Helper()
	info := new(livekit.EgressInfo)
	must(t, via.call("Egress/StartParticipantEgress", &livekit.ParticipantEgressRequest{
		RoomName: roomName, Identity: speakerName, FileOutputs: []*livekit.EncodedFileOutput{output},
	}, info))
	return &recording{id: info.EgressId, started: time.Now()}
}

func (s *scenario) startRecording(via *node) *recording {
	s.t.Helper()
	r := startRecording(s.t, via, &livekit.EncodedFileOutput{Filepath: fmt.Sprint(len(s.recordings))})
	s.recordings = append(s.recordings, r)
	s.webhooks.expect(r.id, "egress_started", "egress_ended")
	return r
}

func (r *recording) stop(t *testing.T, via *node) {
	t.Helper()
	must(t, via.call("Egress/StopEgress", &livekit.StopEgressRequest{EgressId: r.id}, new(livekit.EgressInfo)))
	r.stopped = time.Now()
}

// check returns the recording as a node lists it, and an error unless it is active or complete as expected.
func (r *recording) check(n *node) (*livekit.EgressInfo, error) {
	list, want := new(livekit.ListEgressResponse), livekit.EgressStatus_EGRESS_COMPLETE
	if r.stopped.IsZero() {
		want = livekit.EgressStatus_EGRESS_ACTIVE
	}
	if err := n.call("Egress/ListEgress", &livekit.ListEgressRequest{EgressId: r.id}, list); err != nil {
		return nil, err
	}
	if len(list.Items) != 1 || list.Items[0].Status != want || list.Items[0].Error != "" {
		return nil, fmt.Errorf("%v lists recording %s as %v, want %v", n, r.id, list.Items, want)
	}
	return list.Items[0], nil
}

// checkFiles decodes the files of all recordings. Each node that worked on a recording wrote a file to its own disk.
func (s *scenario) checkFiles() {
	for _, r := range s.recordings {
		info, err := r.check(s.nodes[0])
		must(s.t, err)
		var length, audio time.Duration // the recorder fills gaps with silence, which only counts as length
		for _, f := range info.FileResults {
			length += playingTime(s.t, f.Location)
			audio += time.Duration(len(framesIn(s.t, f.Location))) * frameDuration
		}
		want, report := r.stopped.Sub(r.started), s.t.Logf
		if slack := time.Duration(r.restarts+1) * maxRecordingGap; audio < max(want/2, want-slack) || length > want+slack {
			report = s.t.Errorf
		}
		report("recording %s ran for %.1f s across %d restarts: %.1f s long, %.1f s of audio, in %d files",
			r.id, want.Seconds(), r.restarts, length.Seconds(), audio.Seconds(), len(info.FileResults))
	}
}

// playingTime decodes a file's audio.
func playingTime(t *testing.T, file string) time.Duration {
	const sampleRate = 8000 // with one byte per sample
	cmd := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-xerror", "-i", file,
		"-ac", "1", "-ar", fmt.Sprint(sampleRate), "-f", "u8", "-")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	samples, err := cmd.Output()
	if err != nil {
		t.Errorf("%s is not playable: %v: %s", file, err, &stderr)
	}
	return time.Duration(len(samples)) * time.Second / sampleRate
}

// framesIn returns the numbers of the speaker's frames in a file.
func framesIn(t *testing.T, file string) (frames []uint32) {
	content, err := os.ReadFile(file)
	must(t, err)
	for _, rest := range strings.Split(string(content), string(opusFrame))[1:] {
		frames = append(frames, binary.BigEndian.Uint32([]byte(rest[:4])))
	}
	return frames
}
