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

// Allow authorizes calls on the cluster port. Operators may call only the admin service. Nodes may call every other
// service, but may use the admin service only to collect answers to their own operators' queries, so that a compromised
// node cannot drain the others.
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

// isLocalQuery reports whether req is a query about the called node alone. It lists the request types explicitly, so
// that a new type is denied by default.
func isLocalQuery(req any) bool {
	switch req.(type) {
	case *adminpb.StatusRequest, *adminpb.KeysRequest, *adminpb.CertificatesRequest, *adminpb.RoomShowRequest:
		return req.(interface{ GetLocalOnly() bool }).GetLocalOnly()
	}
	return false
}
