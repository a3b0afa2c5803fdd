package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"maille/mesh/view"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// awaitRestartSafe polls the node until waiting cannot make a restart safer, and prints each new reason to wait.
func awaitRestartSafe(ctx context.Context, out io.Writer, a adminFlags) error {
	for previous := ""; ; {
		var s *adminpb.StatusResponse
		err := a.call(ctx, func(ctx context.Context, c meshrpc.AdminClient) (err error) {
			s, err = c.Status(ctx, &adminpb.StatusRequest{Summary: true, MostRooms: 1})
			return err
		})
		switch {
		case err != nil:
			return err
		case s.RestartRisk == "":
			fmt.Fprintln(out, restartSafe+", one node at a time")
			return nil
		case healthyButSmall(s):
			fmt.Fprintln(out, "restart: may interrupt meetings, because the cluster has fewer than three nodes")
			return nil
		case s.RestartRisk != previous:
			fmt.Fprintln(out, "waiting:", s.RestartRisk)
			previous = s.RestartRisk
		}
		select {
		case <-ctx.Done():
			return exitRestartUnsafe
		case <-time.After(watchInterval):
		}
	}
}

// healthyButSmall reports whether all nodes are serving, but are too few to keep a quorum during a restart. A node
// that has stopped still counts while it is in Raft, because it may be restarting.
func healthyButSmall(s *adminpb.StatusResponse) bool {
	nodes := 0
	for _, n := range s.Nodes {
		switch {
		case n.State == view.Left.String() && n.Raft == "none":
		case n.State != view.Serving.String() || n.Stale || n.Silent || n.Raft == "none" || n.Copying > 0:
			return false
		default:
			nodes++
		}
	}
	return s.Quorum && nodes < 3
}
