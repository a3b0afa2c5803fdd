package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/relay/fault"
)

const (
	// ReachTimeout is how long another node may take to answer a trivial call. It allows for several worst-case round
	// trips.
	ReachTimeout = 1200 * time.Millisecond
	// confirmInterval is how often confirmFailure polls the peers while one of them still receives data from the
	// suspect node.
	confirmInterval = 100 * time.Millisecond
)

// UnreachableError means that a call was not sent because the target node is not responding.
type UnreachableError struct {
	Node string
	// Failed is true if at least half of the cluster confirms that the node is down. Otherwise the node may still be
	// serving its participants on the other side of a network partition.
	Failed bool
	Cause  error
}

func (e *UnreachableError) Error() string {
	if e.Failed {
		return fmt.Sprintf("node %s has failed and its participants are reconnecting; retry", e.Node)
	}
	return fmt.Sprintf("node %s does not answer: %s; retry", e.Node, status.Convert(e.Cause).Message())
}

// GRPCStatus lets package status convert the error.
func (e *UnreachableError) GRPCStatus() *status.Status {
	return status.New(codes.Unavailable, e.Error())
}

// reach returns nil once the node has answered a ping. It takes at most ReachTimeout.
func (c *Cluster) reach(ctx context.Context, node string) *UnreachableError {
	ctx, cancel := context.WithTimeout(ctx, ReachTimeout)
	defer cancel()
	failed := make(chan bool, 1)
	fault.Critical(nil, func() { failed <- c.confirmFailure(ctx, node) })
	if err := c.transport.Ping(ctx, node); err != nil {
		return &UnreachableError{Node: node, Failed: <-failed, Cause: err}
	}
	cancel()
	<-failed
	return nil
}

// confirmFailure waits until at least half of the cluster reports receiving no data from a node, and no peer reports
// otherwise. This distinguishes a failure from a partition several seconds sooner than gossip can. It returns false if
// ctx is done first.
func (c *Cluster) confirmFailure(ctx context.Context, node string) bool {
	for {
		if !c.Health(node).Responsive() {
			if heard, missed := c.askWitnesses(ctx, node); !heard && 2*missed >= c.transport.Size() {
				return true
			}
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(confirmInterval):
		}
	}
}

// ConfirmDown asks the peers, and reports whether at least half of the cluster agrees that each of the nodes is Down.
// That verdict alone is also reached on the smaller side of a partition.
func (c *Cluster) ConfirmDown(ctx context.Context, nodes []string) bool {
	var wg sync.WaitGroup
	failed := make([]bool, len(nodes))
	for i, node := range nodes {
		fault.Critical(&wg, func() {
			err := c.reach(ctx, node)
			failed[i] = err != nil && err.Failed
		})
	}
	wg.Wait()
	return !slices.Contains(failed, false)
}
