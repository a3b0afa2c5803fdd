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

// Upgrade is a feature that is unsafe beside the nodes of an earlier release.
type Upgrade struct {
	// method is answered by the nodes that know the feature. The others return cluster.ErrAbsent.
	method  cluster.Method[*emptypb.Empty, *emptypb.Empty]
	refusal string
}

var (
	// GroupsAndPolls exists because a node of v1.2.0 would admit a removed participant to a group, and let a caller's
	// secret vote reach the room.
	GroupsAndPolls = Upgrade{"KnowsGroupsAndPolls", "groups and polls need all nodes upgraded beyond v1.2.0"}
	// Councils exists because a node of v1.3.0 would show every vote to everyone, open a forbidden secret one, and
	// leave members out of an erasure.
	Councils = Upgrade{
		"KnowsCouncils", "members, rules and a limited audience need all nodes upgraded beyond v1.3.0",
	}
	// Encryption exists because a node of v1.3.0 would not apply the hosts' decisions in such a meeting's rooms.
	Encryption = Upgrade{"KnowsEncryption", "end-to-end encryption needs all nodes upgraded beyond v1.3.0"}
)

// askTimeout is how long a host waits for another node.
const askTimeout = 2 * time.Second

// ConfirmUpgrades makes this node pass the RequireUpgrade of the others.
func (rt *Router) ConfirmUpgrades() {
	confirm := func(_ context.Context, _ cluster.Scope, q *emptypb.Empty) (*emptypb.Empty, error) { return q, nil }
	for _, u := range []Upgrade{GroupsAndPolls, Councils, Encryption} {
		u.method.Serve(rt.node.Cluster, confirm)
	}
}

// RequireUpgrade fails if a node that answers does not know a feature.
func (rt *Router) RequireUpgrade(ctx context.Context, u Upgrade) error {
	var older atomic.Bool
	rt.AskNodes(ctx, func(ctx context.Context, node string) {
		_, err := u.method.Call(ctx, rt.node.Cluster, node, cluster.Scope{}, new(emptypb.Empty))
		if errors.Is(err, cluster.ErrAbsent) {
			older.Store(true)
		}
	})
	if older.Load() {
		return Fail(http.StatusConflict, "upgrade_needed", u.refusal)
	}
	return nil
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
