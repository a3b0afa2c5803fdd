package consensus

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"maille/relay/backoff"
)

var replicationBackoff = backoff.Exponential{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond}

// retryTransport retries log replication until the follower answers. When Raft 1.7.3 sees the
// failures itself, it backs off for up to 10 s, and no setting changes that. A restarted follower
// would serve stale state for that long, and could not acknowledge a commit.
type retryTransport struct {
	*raft.NetworkTransport
	raft atomic.Pointer[raft.Raft] // nil until Raft has started
	stop <-chan struct{}

	mu sync.Mutex // guards holds
	// holds lists the followers to which leadership must not be transferred, with the number of replication rounds that
	// they still have to complete. See transfer.
	holds map[raft.ServerID]int
}

// holdRounds is the number of replication rounds after which a failed transfer's request is assumed to have been
// consumed. Before each round Raft picks that request with a probability of at least one half. An idle cluster completes
// 20 rounds in about two seconds.
const holdRounds = 20

var errTransferHeld = errors.New("the follower has not caught up since the previous leadership transfer to it; retry later")

// transfer calls run, which transfers leadership to a follower, unless an earlier transfer to that follower has failed
// and replication to it has not recovered since.
//
// Raft 1.7.3 passes each transfer to the follower's replication goroutine through a channel of capacity 1, which that
// goroutine does not read while AppendEntries retries. The first transfer times out and leaves its request in the
// channel. A second would block on the send, which ignores the timeout, and the leader rejects all commands while a
// transfer is in progress.
func (t *retryTransport) transfer(id raft.ServerID, run func() error) error {
	t.mu.Lock()
	if t.holds[id] > 0 {
		t.mu.Unlock()
		return errTransferHeld
	}
	if t.holds == nil {
		t.holds = make(map[raft.ServerID]int)
	}
	t.holds[id] = holdRounds
	t.mu.Unlock()

	err := run()

	t.mu.Lock()
	defer t.mu.Unlock()
	t.holds[id] = holdRounds
	if err == nil || errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		delete(t.holds, id)
	}
	return err
}

// noteRound records that a follower has received all committed entries.
func (t *retryTransport) noteRound(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.holds[id] > 1 {
		t.holds[id]--
	} else {
		delete(t.holds, id)
	}
}

// AppendEntries implements raft.Transport. The call is idempotent, so a retry is safe. Heartbeats
// are not retried: Raft repeats them itself, and logs their failures.
func (t *retryTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, res *raft.AppendEntriesResponse) error {
	heartbeat := req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
	for retries := 0; ; retries++ {
		err := appendInParts(req, res, func(part *raft.AppendEntriesRequest) error {
			*res = raft.AppendEntriesResponse{}
			return t.NetworkTransport.AppendEntries(id, to, part, res)
		})
		if err == nil && !heartbeat && res.Success && req.PrevLogEntry+uint64(len(req.Entries)) >= req.LeaderCommitIndex {
			t.noteRound(id)
		}
		if err == nil || heartbeat {
			return err
		}
		select {
		case <-t.stop:
			return err
		case <-time.After(replicationBackoff.Delay(retries)):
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
