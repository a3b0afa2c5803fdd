package webapi

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/relay/fault"
)

// A node of v1.2.0 would admit a removed participant to a group, and let a caller's secret vote reach the room.

// upgradedMethod is answered by the nodes that know groups and polls. The others return cluster.ErrAbsent.
const upgradedMethod cluster.Method[*emptypb.Empty, *emptypb.Empty] = "KnowsGroupsAndPolls"

// askTimeout is how long a host waits for another node.
const askTimeout = 2 * time.Second

var errUpgrade = Fail(http.StatusConflict, "upgrade_needed",
	"groups and polls need all nodes upgraded beyond v1.2.0")

// ConfirmUpgrade makes this node pass the RequireUpgrade of the others.
func (rt *Router) ConfirmUpgrade() {
	confirm := func(_ context.Context, _ cluster.Scope, q *emptypb.Empty) (*emptypb.Empty, error) { return q, nil }
	upgradedMethod.Serve(rt.Deps.Cluster, confirm)
}

// RequireUpgrade fails if a node that answers does not know groups and polls.
func (rt *Router) RequireUpgrade(ctx context.Context) error {
	var older atomic.Bool
	rt.AskNodes(ctx, func(ctx context.Context, node string) {
		_, err := upgradedMethod.Call(ctx, rt.Deps.Cluster, node, cluster.Scope{}, new(emptypb.Empty))
		if errors.Is(err, cluster.ErrAbsent) {
			older.Store(true)
		}
	})
	if older.Load() {
		return errUpgrade
	}
	return nil
}

// AskNodes calls ask concurrently for this node and each one that it has a link to, and waits for at most askTimeout.
func (rt *Router) AskNodes(ctx context.Context, ask func(ctx context.Context, node string)) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	nodes := rt.Deps.Cluster.Nodes()
	rt.Deps.Faults.Unit(fault.APICall, nil).Each(len(nodes), len(nodes), func(i int) {
		if rt.Deps.Cluster.Health(nodes[i]).Linked() {
			ask(ctx, nodes[i])
		}
	})
}
