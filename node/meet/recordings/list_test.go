package recordings

import (
	"strings"
	"testing"

	"maille/proto/livekit"
)

func TestUnfinishedParts(t *testing.T) {
	for _, tc := range []struct {
		status    livekit.EgressStatus
		sizes     []int64
		err, want string
	}{
		{livekit.EgressStatus_EGRESS_STARTING, nil, "", "recording"},
		{livekit.EgressStatus_EGRESS_ACTIVE, []int64{0, 0}, "", "unavailable recording"},
		{livekit.EgressStatus_EGRESS_ENDING, []int64{1, 0}, "", "processing"},
		{livekit.EgressStatus_EGRESS_ENDING, []int64{0}, "waiting for storage", "unavailable"},
		{livekit.EgressStatus_EGRESS_COMPLETE, []int64{1}, "", ""}, // must not reappear once its file is deleted
		{livekit.EgressStatus_EGRESS_COMPLETE, []int64{0, 1}, "", "unavailable"},
		{livekit.EgressStatus_EGRESS_COMPLETE, []int64{0}, "", "unavailable"},
		{livekit.EgressStatus_EGRESS_COMPLETE, []int64{1, 0}, "", ""},
		{livekit.EgressStatus_EGRESS_ABORTED, nil, "no media", ""},
		{livekit.EgressStatus_EGRESS_FAILED, nil, "disk full", "failed"},
	} {
		info := &livekit.EgressInfo{Status: tc.status, Error: tc.err}
		for _, size := range tc.sizes {
			info.FileResults = append(info.FileResults, &livekit.FileInfo{Size: size})
		}
		var states []string
		for _, item := range unfinished(info, nil) {
			states = append(states, item.State)
		}
		if got := strings.Join(states, " "); got != tc.want {
			t.Errorf("%v: %q, want %q", info, got, tc.want)
		}
	}
}
