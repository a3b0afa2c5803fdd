package egress

import (
	"testing"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// A restarted node keeps, finishes or deletes the chunks on its disk, depending on the state of their recording.
func TestOrphanedChunks(t *testing.T) {
	const active, complete = livekit.EgressStatus_EGRESS_ACTIVE, livekit.EgressStatus_EGRESS_COMPLETE
	for _, tc := range []struct {
		name   string
		status livekit.EgressStatus
		files  []string // file names; "" for a missing file
		only   []string
		file   int
		want   orphanAction
	}{
		{"this node continues", active, []string{""}, []string{"paris"}, 0, keep},
		{"another node continues with the chunks in the bucket", active, []string{""}, []string{""}, 0, keep},
		{"another node started a second file", active, []string{"", ""}, []string{"paris", "lyon"}, 0, finish},
		{"another node finished a second file", complete, []string{"", "b"}, []string{"paris", "lyon"}, 0, finish},
		{"the second file belongs to this node", complete, []string{"a", ""}, []string{"lyon", "paris"}, 1, finish},
		{"the file is complete", complete, []string{"a"}, []string{"paris"}, 0, forget},
		{"a file that another node lacks", complete, []string{"", "b"}, []string{"lyon", ""}, 0, keep},
	} {
		info := &livekit.EgressInfo{Status: tc.status}
		for _, name := range tc.files {
			info.FileResults = append(info.FileResults, &livekit.FileInfo{Filename: name})
		}
		if got := orphanActionFor(&meshpb.Recording{OnlyOn: tc.only, OriginNs: 1}, info, tc.file, "paris"); got != tc.want {
			t.Errorf("%s: %d, want %d", tc.name, got, tc.want)
		}
	}
}
