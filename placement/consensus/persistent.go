package consensus

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The pauses between two tries to send the log to a server that is not reached.
const (
	firstResend = 10 * time.Millisecond
	lastResend  = 250 * time.Millisecond
)

// persistent is a transport that goes on trying to send the log. If Raft 1.7.3 sees the failures, it
// pauses for up to 10 s, which nothing can shorten. A server that has restarted would for so long
// serve with rooms of the past, and not count for the quorum.
type persistent struct {
	*raft.NetworkTransport
	raft atomic.Pointer[raft.Raft] // nil until Raft has started
	stop <-chan struct{}
}

// AppendEntries implements raft.Transport. Sending a request again does no harm, and heartbeats,
// by which the leader knows whom it reaches, fail as ever.
func (t *persistent) AppendEntries(id raft.ServerID, to raft.ServerAddress, req *raft.AppendEntriesRequest, res *raft.AppendEntriesResponse) error {
	heartbeat := req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
	for pause := firstResend; ; pause = min(2*pause, lastResend) {
		err := t.NetworkTransport.AppendEntries(id, to, req, res)
		if err == nil || heartbeat {
			return err
		}
		select {
		case <-t.stop:
			return err
		case <-time.After(pause):
		}
		if !t.leads(id, req.Term) {
			return err
		}
	}
}

// leads reports whether this server is still the leader of a term, and another one still a member.
func (t *persistent) leads(id raft.ServerID, term uint64) bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term &&
		slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}
