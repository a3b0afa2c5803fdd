package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// waitInterval is how often the Wait methods check their condition.
const waitInterval = 50 * time.Millisecond

// poll calls check until it returns true or ctx is done. In both cases it returns the last description that check
// returned.
func poll(ctx context.Context, check func() (line string, ok bool)) (string, error) {
	tick := time.NewTicker(waitInterval)
	defer tick.Stop()
	for {
		line, ok := check()
		if ok {
			return line, nil
		}
		select {
		case <-ctx.Done():
			return line, ctx.Err()
		case <-tick.C:
		}
	}
}

// WaitMembers waits until gossip reports at least want nodes. Like all Wait methods, it returns a description of the
// current state.
func (m *Mesh) WaitMembers(ctx context.Context, want int) (string, error) {
	return poll(ctx, func() (string, bool) {
		var names []string
		for _, n := range m.Members().Nodes {
			names = append(names, n.Name)
		}
		return fmt.Sprintf("%d of %d nodes (%s)", len(names), want, strings.Join(names, ", ")), len(names) >= want
	})
}

// WaitLeader waits until Raft has a leader and at least want servers.
func (m *Mesh) WaitLeader(ctx context.Context, want int) (string, error) {
	return poll(ctx, func() (string, bool) {
		leader, servers := m.raft.Leader(), len(m.raft.Servers())
		if leader == "" {
			return fmt.Sprintf("no leader yet, %d servers", servers), false
		}
		return fmt.Sprintf("leader %s, %d servers", leader, servers), servers >= want
	})
}

// WaitLinks waits until this node has links to all others in a cluster of the given size.
func (m *Mesh) WaitLinks(ctx context.Context, nodes int) (string, error) {
	return poll(ctx, func() (string, bool) {
		up := len(m.Sessions())
		return fmt.Sprintf("%d of %d QUIC links up from %s", up, nodes-1, m.self.Name), up >= nodes-1
	})
}
