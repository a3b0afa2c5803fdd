package consensus

import "github.com/hashicorp/raft"

const (
	// maxBatchEntries is the number of log entries that Raft writes and replicates together. A follower receives one
	// batch per round trip (see maxRPCsInFlight), so this allows 1,000 commands a second at an RTT of 250 ms.
	maxBatchEntries = 256
	// maxBatchSize limits the commands in one request, in bytes, so that a follower on a slow link receives them within
	// Timings.RPC. Raft itself limits only their number. A larger command is sent alone.
	maxBatchSize = 4 << 20
)

// appendInParts sends the entries of req in consecutive requests of at most maxBatchSize. It stops at the first request
// that fails or that the follower rejects.
func appendInParts(req *raft.AppendEntriesRequest, res *raft.AppendEntriesResponse, send func(*raft.AppendEntriesRequest) error) error {
	rest := *req
	for {
		n, size := 0, 0
		for ; n < len(rest.Entries); n++ {
			if size += len(rest.Entries[n].Data); n > 0 && size > maxBatchSize {
				break
			}
		}
		if n == len(rest.Entries) {
			return send(&rest)
		}
		part, last := rest, rest.Entries[n-1]
		// The follower's entries after last may be stale, so it must not commit them yet.
		part.Entries, part.LeaderCommitIndex = rest.Entries[:n], min(rest.LeaderCommitIndex, last.Index)
		if err := send(&part); err != nil || !res.Success {
			return err
		}
		rest.Entries, rest.PrevLogEntry, rest.PrevLogTerm = rest.Entries[n:], last.Index, last.Term
	}
}
