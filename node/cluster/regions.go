package cluster

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/rpc"
)

// ErrOutsideRegions means that Admit or AdmitAnswer has returned false.
var ErrOutsideRegions = status.Error(codes.Unavailable, "the route to the other node leaves the room's regions")

// AdmitAnswer is like Admit, for the answer to the call that ctx belongs to. Each node routes its own direction of a
// link, so the caller's Admit only covers the request.
func (c *Cluster) AdmitAnswer(ctx context.Context, regions []string) bool {
	caller, remote := c.transport.Caller(ctx)
	return !remote || c.Admit(caller, regions)
}

// Caller implements Transport.
func (m *Mesh) Caller(ctx context.Context) (node string, remote bool) { return rpc.PeerFrom(ctx) }

// admitsCall applies a room's region limit to one direction of a call about it. A backend may use the server API
// through a node outside these regions, so the limit only applies between two nodes within them.
func (m *Mesh) admitsCall(peer, room string) bool {
	if room == "" {
		return true
	}
	regions := m.raft.State().Room(room).GetSettings().GetAllowedRegions()
	if !slices.Contains(regions, m.self.Region) {
		return true
	}
	other, _ := m.Members().Node(peer)
	return !slices.Contains(regions, other.Region) || m.Admit(peer, regions)
}
