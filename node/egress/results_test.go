package egress

import (
	"testing"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestFailedRecordingListsOnlyTheFilesThatExist(t *testing.T) {
	info := &livekit.EgressInfo{
		Status:      livekit.EgressStatus_EGRESS_FAILED,
		FileResults: []*livekit.FileInfo{{StartedAt: 1}, {StartedAt: 2}},
	}
	results{{Filename: "a.webm", Location: "a.webm", OriginNs: 1, StartedNs: 1}}.show(new(meshpb.Recording), info)
	if len(info.FileResults) != 1 || info.FileResults[0].Filename != "a.webm" {
		t.Errorf("listed %v", info.FileResults)
	}
}

func TestRecordingWhosePartsAreAllEmptyIsNotComplete(t *testing.T) {
	const complete, aborted = livekit.EgressStatus_EGRESS_COMPLETE, livekit.EgressStatus_EGRESS_ABORTED
	for firstEnded, want := range map[int64]livekit.EgressStatus{0: complete, 1: aborted} { // 0 while its node is down
		info := &livekit.EgressInfo{
			Status: complete, FileResults: []*livekit.FileInfo{{StartedAt: 1, EndedAt: firstEnded}, {StartedAt: 2, EndedAt: 2}},
		}
		if results(nil).show(new(meshpb.Recording), info); info.Status != want {
			t.Errorf("listed %v", info)
		}
	}
}
