package cluster

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/relay/fault"
)

// recoverCalls returns options that make a panic in a gRPC handler fail only its call. gRPC itself would end the
// process.
func recoverCalls(faults *fault.Monitor) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ChainUnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (answer any, err error) {
			if failed := runCall(faults, info.FullMethod, func() { answer, err = handle(ctx, req) }); failed != nil {
				return nil, failed
			}
			return answer, err
		}),
		grpc.ChainStreamInterceptor(func(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) (err error) {
			if failed := runCall(faults, info.FullMethod, func() { err = handle(srv, s) }); failed != nil {
				return failed
			}
			return err
		}),
	}
}

// runCall returns an Internal status error if fn panics. Callers do not retry that code on another node, so a request
// that triggers a bug does not spread.
func runCall(faults *fault.Monitor, method string, fn func()) error {
	if err := faults.Unit(fault.APICall, nil, "method", method).Do(fn); err != nil {
		return status.Error(codes.Internal, err.Error())
	}
	return nil
}
