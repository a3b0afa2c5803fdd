package egress

import (
	"testing"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestSalvageAction(t *testing.T) {
	const active, ending = livekit.EgressStatus_EGRESS_ACTIVE, livekit.EgressStatus_EGRESS_ENDING
	for _, tc := range []struct {
		name        string
		status      livekit.EgressStatus
		files, file int
		want        salvageAction
	}{
		{"another node continues the file", active, 1, 0, share},
		{"another node is building the file", ending, 1, 0, keep},
		{"another node started a second file", active, 2, 0, settle},
		{"a second file that the record lacks", active, 1, 1, keep},
		{"the same after the end", livekit.EgressStatus_EGRESS_COMPLETE, 1, 1, settle},
		{"the recording has failed", livekit.EgressStatus_EGRESS_FAILED, 1, 0, settle},
	} {
		info := &livekit.EgressInfo{Status: tc.status, FileResults: make([]*livekit.FileInfo, tc.files)}
		if got := salvageActionFor(&meshpb.Recording{OriginNs: 1}, info, tc.file); got != tc.want {
			t.Errorf("%s: %d, want %d", tc.name, got, tc.want)
		}
	}
}
