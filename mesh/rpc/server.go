package rpc

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"maille/mesh/identity"
)

// Allow decides whether a gRPC call is authorised. It returns nil to permit the call, or an error that explains why it
// is denied. method is the full method name, and req is the request, or nil for streaming calls.
type Allow func(caller identity.Peer, method string, req any) error

// NodesOnly allows all calls from nodes and denies all calls from operators.
func NodesOnly(caller identity.Peer, method string, _ any) error {
	if caller.Role != identity.Node {
		return status.Errorf(codes.PermissionDenied, "%s may only be called by nodes", method)
	}
	return nil
}

// NewServer returns a gRPC server for (*Mux).GRPC, with this package's limits and without reflection. Every call is
// authorised by allow. opts may lower the limits or add interceptors.
func NewServer(id *identity.Identity, allow Allow, opts ...grpc.ServerOption) *grpc.Server {
	check := func(ctx context.Context, method string, req any) error {
		caller, ok := PeerIdentity(ctx)
		if !ok {
			return status.Error(codes.Unauthenticated, "no certificate")
		}
		return allow(caller, method, req)
	}
	return grpc.NewServer(append([]grpc.ServerOption{
		grpc.Creds(serverCreds{id}),
		grpc.MaxRecvMsgSize(MaxMessage),
		grpc.MaxSendMsgSize(MaxMessage),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.MaxHeaderListSize(maxHeaderSize),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: serverPingInterval, Timeout: pingTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPingInterval, PermitWithoutStream: true}),
		grpc.WaitForHandlers(true),
		grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, call grpc.UnaryHandler) (any, error) {
			if err := check(ctx, info.FullMethod, req); err != nil {
				return nil, err
			}
			return call(ctx, req)
		}),
		grpc.ChainStreamInterceptor(func(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, call grpc.StreamHandler) error {
			if err := check(s.Context(), info.FullMethod, nil); err != nil {
				return err
			}
			return call(srv, s)
		}),
	}, opts...)...)
}
