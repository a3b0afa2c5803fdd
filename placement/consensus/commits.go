package consensus

import (
	"context"
	"sync"

	"github.com/hashicorp/raft"

	"maille/relay/fault"
)

// Await waits until State includes the command at the given log index. It returns false if ctx is done or Raft shuts
// down first.
func (c *Consensus) Await(ctx context.Context, index uint64) bool {
	for {
		next := c.fsm.next()
		if c.State().Index() >= index {
			return true
		}
		select {
		case <-next:
		case <-ctx.Done():
			return false
		case <-c.raftDown:
			return false
		}
	}
}

// commit identifies a log entry that this server committed as leader in the given term.
type commit struct{ index, term uint64 }

// commits passes this server's latest commit to announceCommits.
type commits struct {
	mu     sync.Mutex // guards newest
	newest commit
	signal chan struct{}
}

func (n *commits) add(to commit) {
	n.mu.Lock()
	if to.index > n.newest.index {
		n.newest = to
	}
	n.mu.Unlock()
	select {
	case n.signal <- struct{}{}:
	default:
	}
}

func (n *commits) get() commit {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.newest
}

// announceCommits notifies followers of this server's commits, so that they apply a command at about the time the
// caller gets its response. Without it, Raft sends the commit index only with the next command, or after a delay of
// between Timings.Commit and twice that. Each follower has at most one request in flight, which carries the latest
// commit. Failed requests are not retried, because Raft sends the commit index eventually anyway.
func (c *Consensus) announceCommits() {
	var requests sync.WaitGroup
	defer requests.Wait()
	announced := make(map[raft.ServerID]uint64) // last announced index, by follower
	busy := make(map[raft.ServerID]bool)
	done := make(chan raft.ServerID)
	for {
		select {
		case <-c.commits.signal:
		case id := <-done:
			delete(busy, id)
		case <-c.raftDown:
			return
		}
		newest := c.commits.get()
		for _, s := range c.raft.GetConfiguration().Configuration().Servers {
			if s.ID == serverID(c.cfg.Name, c.id) || busy[s.ID] || announced[s.ID] >= newest.index {
				continue
			}
			busy[s.ID], announced[s.ID] = true, newest.index
			fault.Critical(&requests, func() {
				c.announce(s, newest)
				select {
				case done <- s.ID:
				case <-c.raftDown:
				}
			})
		}
	}
}

// announce sends a follower an AppendEntries request with no entries and the new commit index. Raft would send the same
// request later. The follower rejects the request if it lacks the committed entry or has seen a newer term.
func (c *Consensus) announce(to raft.Server, n commit) {
	self := []byte(serverAddress(c.cfg.Name, c.id))
	err := c.trans.AppendEntries(to.ID, to.Address, &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self},
		Term:      n.term, PrevLogEntry: n.index, PrevLogTerm: n.term, LeaderCommitIndex: n.index,
	}, new(raft.AppendEntriesResponse))
	if err != nil {
		name, _ := splitID(to.ID)
		c.cfg.Log.Debug("failed to announce commit", "peer", name, "err", err)
	}
}
