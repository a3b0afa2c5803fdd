package recordings

import (
	"fmt"
	"testing"
	"time"

	"maille/node/egress/statemachine"
	filespb "maille/proto/files"
	"maille/proto/livekit"
)

// part takes seconds. The recording starts at 100, and gaps are pairs of offsets in the file.
func part(start, duration, recordingEnd int64, gaps ...int64) *filespb.File {
	const s = int64(time.Second)
	p := &filespb.Part{RecordingStartedNs: 100 * s, RecordingEndedNs: recordingEnd * s}
	for i := 0; i < len(gaps); i += 2 {
		p.Gaps = append(p.Gaps, &filespb.Gap{FromNs: gaps[i] * s, ToNs: gaps[i+1] * s})
		p.MissingNs += (gaps[i+1] - gaps[i]) * s
	}
	return &filespb.File{StartedNs: start * s, DurationNs: duration * s, Part: p}
}

func TestGapsOfParts(t *testing.T) {
	scattered, released := part(100, 60, 160, 10, 20), part(130, 60, 0)
	scattered.Part.MissingNs += int64(7 * time.Second)
	released.Part = nil
	for name, tc := range map[string]struct {
		parts []*filespb.File
		want  string
	}{
		"complete":      {[]*filespb.File{part(100, 60, 160)}, "[[]]"},
		"still running": {[]*filespb.File{part(100, 60, 0, 5, 8)}, "[[{within 5 3}]]"},
		"both ends":     {[]*filespb.File{part(110, 30, 160)}, "[[{before 0 10} {after 30 20}]]"},
		"consecutive":   {[]*filespb.File{part(100, 20, 0), part(125, 35, 160)}, "[[{between 20 5}] []]"},
		"overlapping": {
			[]*filespb.File{part(100, 50, 0, 10, 15, 30, 45), part(105, 30, 0), part(170, 10, 190)},
			"[[{covered 10 5} {within 30 15} {between 50 20}] [] [{after 10 10}]]",
		},
		"many gaps": {[]*filespb.File{scattered}, "[[{within 10 10} {scattered 0 7}]]"},
		"v1.3.0":    {[]*filespb.File{released}, "[[]]"},
	} {
		if got := fmt.Sprint(gapsOf(tc.parts)); got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestMissingMediaIsNoInterruption(t *testing.T) {
	output := &livekit.EncodedFileOutput{Filepath: "meetings/room/a.mp4"}
	request := &livekit.RoomCompositeEgressRequest{FileOutputs: []*livekit.EncodedFileOutput{output}}
	cases := map[statemachine.Reason]string{statemachine.ReasonStopped: "", statemachine.ReasonStorage: "EG_1"}
	for reason, want := range cases {
		info := &livekit.EgressInfo{
			EgressId: "EG_1", RoomName: "room", Request: &livekit.EgressInfo_RoomComposite{RoomComposite: request},
			Status: livekit.EgressStatus_EGRESS_COMPLETE, Details: reason.Details() + ". Missing media: 3s at 20s",
		}
		if got := Interrupted([]*livekit.EgressInfo{info}); got != want {
			t.Errorf("%q: %q, want %q", info.Details, got, want)
		}
	}
}
