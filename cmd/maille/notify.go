package main

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"maille/node"
	"maille/node/config"
)

// closeTimeout is the time allowed for a node to shut down after its clients have left. Most of it is for finalizing
// recordings. deploy/maille.service allows the same time.
const closeTimeout = 30 * time.Second

// notifyState reports the node's state to the service manager, and reports that the node is stopping once ctx is done.
// The node counts as ready as soon as its ports are open. The first nodes of a new cluster wait for the others, and
// this wait must not block an operator who starts the nodes one by one.
func notifyState(ctx context.Context, n *node.Node, cfg config.Config, log *slog.Logger) {
	send := func(state ...string) {
		if err := notify(state...); err != nil {
			log.Warn("failed to notify the service manager", "err", err)
		}
	}
	send("READY=1", "STATUS=waiting for the other nodes of cluster "+cfg.Cluster)
	if _, err := n.WaitLeader(ctx, 1); err == nil {
		send(fmt.Sprintf("STATUS=serving region %s in cluster %s", cfg.Region, cfg.Cluster))
	}
	<-ctx.Done()
	drain := time.Duration(cfg.DrainS) * time.Second
	send("STOPPING=1", fmt.Sprintf("STATUS=moving clients to other nodes, for up to %v", drain), extend(drain+closeTimeout))
}
