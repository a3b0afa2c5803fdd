package admin

import (
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/identity"
	"maille/mesh/rpc"
	adminpb "maille/proto/admin"
	"maille/proto/meshrpc"
)

// Allow is the access rule of the cluster port. Operators may call the admin service and nothing else. Nodes may call
// all other services, but the admin service only to answer their own operators' queries, so that a compromised node
// cannot drain the others.
func Allow(caller identity.Peer, method string, req any) error {
	admin := strings.HasPrefix(method, "/"+meshrpc.Admin_ServiceDesc.ServiceName+"/")
	switch {
	case caller.Role == identity.Operator && admin, caller.Role == identity.Node && (!admin || isLocalQuery(req)):
		return nil
	case caller.Role == identity.Node:
		return status.Errorf(codes.PermissionDenied, "%s requires an operator certificate; %s presented a node certificate", method, caller.Name)
	}
	return rpc.NodesOnly(caller, method, req)
}

// isLocalQuery lists the request types explicitly, so that a new one is denied by default.
func isLocalQuery(req any) bool {
	switch req.(type) {
	case *adminpb.StatusRequest, *adminpb.KeysRequest, *adminpb.CertificatesRequest, *adminpb.RoomShowRequest:
		return req.(interface{ GetLocalOnly() bool }).GetLocalOnly()
	}
	return false
}
