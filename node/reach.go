package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"maille/node/api"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

const (
	// reachWithin is how long another node may take to answer: several of the longest round trips.
	reachWithin = 1200 * time.Millisecond
	// witnessInterval is how often the other nodes are asked while one of them still hears an unreachable node.
	witnessInterval = 100 * time.Millisecond
	// hearsMethod is the RoomCall that asks a node whether it hears the one that the request names. The answer
	// names that node if so. Older releases answer Absent.
	hearsMethod = "HearsNode"
)

// reach returns the connection to a node once the node has answered on it, or else why not. It takes at most
// reachWithin.
func (n *Node) reach(ctx context.Context, node string) (*grpc.ClientConn, *api.UnreachableError) {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	failed := make(chan bool, 1)
	go func() { failed <- n.confirmFailure(ctx, node) }()
	cc, err := n.conn(node)
	if err == nil {
		// A node that has restarted has a link again before gRPC's backoff is over.
		back := cc.GetState() == connectivity.TransientFailure && n.hears(node)
		if back {
			cc.ResetConnectBackoff()
		}
		_, err = meshrpc.NewPlacementClient(cc).Status(ctx, new(meshpb.StatusRequest), grpc.WaitForReady(back))
	}
	if err != nil {
		return nil, &api.UnreachableError{Node: node, Failed: <-failed, Cause: err}
	}
	cancel()
	<-failed
	return cc, nil
}

// confirmFailure waits until at least half of the cluster reports that it does not hear a node, and no node
// reports that it does. That tells a failure from a partition seconds before gossip and placement do. It
// returns false when ctx ends first.
func (n *Node) confirmFailure(ctx context.Context, node string) bool {
	for n.hears(node) || !n.witnessesConfirm(ctx, node) {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(witnessInterval):
		}
	}
	return true
}

func (n *Node) witnessesConfirm(ctx context.Context, node string) bool {
	var (
		wg        sync.WaitGroup
		heard     atomic.Bool
		witnesses atomic.Int32
	)
	witnesses.Add(1) // this node
	for _, peer := range n.linked() {
		cc, err := n.conn(peer)
		if err != nil || !n.hears(peer) {
			continue
		}
		wg.Go(func() {
			switch a, err := meshrpc.NewRoomsClient(cc).Call(ctx, &meshpb.RoomCall{Method: hearsMethod, Request: []byte(node)}); {
			case err != nil || a.Absent:
			case a.Node == node:
				heard.Store(true)
			default:
				witnesses.Add(1)
			}
		})
	}
	wg.Wait()
	return !heard.Load() && 2*int(witnesses.Load()) >= max(len(n.raft.Servers()), len(n.gossip.Snapshot().Nodes))
}

// witness answers hearsMethod.
func (n *Node) witness(node string) *meshpb.RoomAnswer {
	if n.hears(node) {
		return &meshpb.RoomAnswer{Node: node}
	}
	return new(meshpb.RoomAnswer)
}

// allFailed reports whether every one of the nodes is known to have failed.
func (n *Node) allFailed(ctx context.Context, nodes []string) bool {
	var wg sync.WaitGroup
	failed := make([]bool, len(nodes))
	for i, node := range nodes {
		wg.Go(func() {
			_, err := n.reach(ctx, node)
			failed[i] = err != nil && err.Failed
		})
	}
	wg.Wait()
	return !slices.Contains(failed, false)
}
