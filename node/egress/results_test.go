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
