package consensus

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLargeBatchIsSentInParts(t *testing.T) {
	data := make([]byte, maxBatchSize+1)
	req := &raft.AppendEntriesRequest{PrevLogEntry: 10, PrevLogTerm: 1, LeaderCommitIndex: 14}
	for i, size := range []int{maxBatchSize / 2, maxBatchSize / 2, maxBatchSize + 1, 1, 1} {
		req.Entries = append(req.Entries, &raft.Log{Index: uint64(11 + i), Term: uint64(2 + i), Data: data[:size]})
	}
	want := []string{"2 after 10@1, commit 12", "1 after 12@3, commit 13", "2 after 13@4, commit 14"}
	for accepted := range len(want) + 1 {
		var (
			got []string
			res raft.AppendEntriesResponse
		)
		err := appendInParts(req, &res, func(part *raft.AppendEntriesRequest) error {
			got = append(got, fmt.Sprintf("%d after %d@%d, commit %d", len(part.Entries), part.PrevLogEntry, part.PrevLogTerm, part.LeaderCommitIndex))
			res.Success = len(got) <= accepted
			return nil
		})
		if err != nil || res.Success != (accepted == len(want)) || !slices.Equal(got, want[:min(accepted+1, len(want))]) {
			t.Errorf("the follower accepts %d requests: sent %q, success %v, error %v", accepted, got, res.Success, err)
		}
	}
}
