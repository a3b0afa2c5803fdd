package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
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

func (s *scenario) startRecording(via *node) *recording {
	s.t.Helper()
	info := new(livekit.EgressInfo)
	must(s.t, via.call("Egress/StartParticipantEgress", &livekit.ParticipantEgressRequest{
		RoomName: roomName, Identity: speakerName, FileOutputs: []*livekit.EncodedFileOutput{{Filepath: fmt.Sprint(len(s.recordings))}},
	}, info))
	r := &recording{id: info.EgressId, started: time.Now()}
	s.recordings = append(s.recordings, r)
	s.webhooks.expect(r.id, "egress_started", "egress_ended")
	return r
}

func (s *scenario) stopRecording(r *recording, via *node) {
	s.t.Helper()
	must(s.t, via.call("Egress/StopEgress", &livekit.StopEgressRequest{EgressId: r.id}, new(livekit.EgressInfo)))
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
			const sampleRate = 8000 // with one byte per sample
			cmd := exec.CommandContext(s.t.Context(), "ffmpeg", "-v", "error", "-xerror", "-i", f.Location, "-ac", "1", "-ar", fmt.Sprint(sampleRate), "-f", "u8", "-")
			var stderr bytes.Buffer
			cmd.Stderr = &stderr
			samples, err := cmd.Output()
			if err != nil {
				s.t.Errorf("%s is not playable: %v: %s", f.Location, err, &stderr)
			}
			length += time.Duration(len(samples)) * time.Second / sampleRate
			file, err := os.ReadFile(f.Location)
			must(s.t, err)
			audio += time.Duration(bytes.Count(file, opusFrame)) * frameDuration
		}
		want, report := r.stopped.Sub(r.started), s.t.Logf
		if slack := time.Duration(r.restarts+1) * maxRecordingGap; audio < max(want/2, want-slack) || length > want+slack {
			report = s.t.Errorf
		}
		report("recording %s ran for %.1f s across %d restarts: %.1f s long, %.1f s of audio, in %d files",
			r.id, want.Seconds(), r.restarts, length.Seconds(), audio.Seconds(), len(info.FileResults))
	}
}
