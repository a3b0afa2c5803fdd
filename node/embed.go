package node

import (
	"context"
	"net/http"

	"maille/placement"
	"maille/proto/meshrpc"
)

// The methods in this file are for programs that run a node in their own process. docs/embed.md lists the stable ones.

// Region returns the node's region.
func (n *Node) Region() string { return n.mesh.Self().Region }

// SignalURL returns the URL to which clients connect.
func (n *Node) SignalURL() string { return n.mesh.Self().Signal }

// Admin returns the admin service, which the maille command calls.
func (n *Node) Admin() meshrpc.AdminServer { return n.admin }

// Metrics returns the HTTP handler for /metrics.
func (n *Node) Metrics() http.Handler { return n.telemetry.Handler() }

// Placement returns the service that assigns rooms to nodes.
func (n *Node) Placement() *placement.Service { return n.mesh.Placement() }

// Drain moves all clients to other nodes. It returns when no clients remain, when no other node can accept them, or
// when ctx is done. The node accepts no new clients until Undrain is called.
func (n *Node) Drain(ctx context.Context) {
	select {
	case <-n.drain.Start():
		// A client resumes through this node if its load balancer has not noticed the drain yet.
		n.joins.AwaitResumes(ctx)
	case <-ctx.Done():
	}
}

// Undrain makes the node accept new clients again. If it fails, call it again.
func (n *Node) Undrain(ctx context.Context) error {
	n.scaleIn.SetDrained(false)
	return n.drain.Undo(ctx)
}

// WaitMembers waits until gossip reports at least want nodes. Like all Wait methods, it returns a description of the
// current state, even if ctx is done first.
func (n *Node) WaitMembers(ctx context.Context, want int) (string, error) {
	return n.mesh.WaitMembers(ctx, want)
}

// WaitLeader waits until Raft has a leader and at least want servers.
func (n *Node) WaitLeader(ctx context.Context, want int) (string, error) {
	return n.mesh.WaitLeader(ctx, want)
}

// WaitLinks waits until this node has links to all others in a cluster of the given size.
func (n *Node) WaitLinks(ctx context.Context, nodes int) (string, error) {
	return n.mesh.WaitLinks(ctx, nodes)
}
