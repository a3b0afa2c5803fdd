package webapi

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/relay/fault"
)

// askTimeout is how long a host waits for another node.
const askTimeout = 2 * time.Second

// ConfirmFeatures answers the questions of v1.4.0. Such a node refuses groups, polls, councils and encryption beside one
// that does not answer, and accepts unverified copies of its participants' chat messages.
func (rt *Router) ConfirmFeatures() {
	confirm := func(_ context.Context, _ cluster.Scope, q *emptypb.Empty) (*emptypb.Empty, error) { return q, nil }
	for _, method := range []cluster.Method[*emptypb.Empty, *emptypb.Empty]{
		"KnowsGroupsAndPolls", "KnowsCouncils", "KnowsEncryption", "RecordsChat",
	} {
		method.Serve(rt.node.Cluster, confirm)
	}
}

// AskNodes calls ask concurrently for this node and each one that it has a link to, and waits for at most askTimeout.
func (rt *Router) AskNodes(ctx context.Context, ask func(ctx context.Context, node string)) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	nodes := rt.node.Cluster.Nodes()
	rt.node.Faults.Unit(fault.APICall, nil).Each(len(nodes), len(nodes), func(i int) {
		if rt.node.Cluster.Health(nodes[i]).Linked() {
			ask(ctx, nodes[i])
		}
	})
}
