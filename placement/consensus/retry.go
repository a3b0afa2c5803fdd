package consensus

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The retry backoff doubles from minBackoff up to maxBackoff.
const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = 250 * time.Millisecond
)

// retryTransport retries log replication until the follower answers. When Raft 1.7.3 sees the
// failures itself, it backs off for up to 10 s, and no setting changes that. A restarted follower
// would serve stale state for that long, and could not acknowledge a commit.
type retryTransport struct {
	*raft.NetworkTransport
	raft atomic.Pointer[raft.Raft] // nil until Raft has started
	stop <-chan struct{}
}

// AppendEntries implements raft.Transport. The call is idempotent, so a retry is safe. Heartbeats
// are not retried: Raft repeats them itself, and logs their failures.
func (t *retryTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, res *raft.AppendEntriesResponse) error {
	heartbeat := req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
	for pause := minBackoff; ; pause = min(2*pause, maxBackoff) {
		err := t.NetworkTransport.AppendEntries(id, to, req, res)
		if err == nil || heartbeat {
			return err
		}
		select {
		case <-t.stop:
			return err
		case <-time.After(pause):
		}
		if !t.isLeaderOf(id, req.Term) {
			return err
		}
	}
}

// isLeaderOf reports whether this server is still the leader in term, and id is still in the configuration.
func (t *retryTransport) isLeaderOf(id raft.ServerID, term uint64) bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term &&
		slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}
