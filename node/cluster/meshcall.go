package cluster

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"maille/mesh/rpc"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// ClusterAddr returns the address of a node's cluster port, as advertised in gossip.
func (m *Mesh) ClusterAddr(node string) (string, error) {
	if !m.isStarted() { // a restarted node dials its Raft peers before gossip starts
		return "", errors.New("cluster: gossip has not started")
	}
	member, ok := m.gossip.Snapshot().Node(node)
	if !ok {
		return "", fmt.Errorf("cluster: node %s is not a gossip member", node)
	}
	return member.Cluster, nil
}

// Conn returns the shared gRPC connection to a node's cluster port. It does not block.
func (m *Mesh) Conn(node string) (*grpc.ClientConn, error) {
	addr, err := m.ClusterAddr(node)
	if err != nil {
		return nil, err
	}
	return m.pool.Conn(node, addr)
}

// Ping implements Transport.
func (m *Mesh) Ping(ctx context.Context, node string) error {
	cc, err := m.Conn(node)
	if err != nil {
		return err
	}
	// The link to a restarted node can come back up before gRPC's reconnect backoff has elapsed.
	restarted := cc.GetState() == connectivity.TransientFailure && m.cluster.Health(node).Responsive()
	if restarted {
		cc.ResetConnectBackoff()
	}
	_, err = m.placementStatus(ctx, node, grpc.WaitForReady(restarted))
	return err
}

// placementStatus calls placement's Status RPC, the cheapest one that every release supports.
func (m *Mesh) placementStatus(ctx context.Context, node string, opts ...grpc.CallOption) (*meshpb.StatusResponse, error) {
	cc, err := m.Conn(node)
	if err != nil {
		return nil, err
	}
	return meshrpc.NewPlacementClient(cc).Status(ctx, new(meshpb.StatusRequest), opts...)
}

// Call implements Transport. The called node first catches up with this node's Raft state.
func (m *Mesh) Call(ctx context.Context, node string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	cc, err := m.Conn(node)
	if err != nil {
		return nil, err
	}
	if !m.admitsCall(node, call.Room) {
		return nil, &UnreachableError{Node: node, Cause: ErrOutsideRegions}
	}
	if call.Method != hearsMethod { // a liveness query must not wait for Raft: the suspect node may be the leader
		call.Index = m.raft.State().Index()
	}
	return meshrpc.NewRoomsClient(cc).Call(ctx, call)
}

// callServer passes calls from other nodes to the Cluster.
type callServer struct {
	meshrpc.UnimplementedRoomsServer
	mesh *Mesh
}

func (s *callServer) Call(ctx context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	s.mesh.placement.CatchUp(ctx, call.Index)
	if caller, _ := rpc.PeerFrom(ctx); !s.mesh.admitsCall(caller, call.Room) {
		return nil, ErrOutsideRegions
	}
	return s.mesh.cluster.Dispatch(ctx, call)
}
