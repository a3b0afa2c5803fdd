package cluster

import (
	"context"
	"strings"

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
			return answer, shorten(err)
		}),
		grpc.ChainStreamInterceptor(func(srv any, s grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) (err error) {
			if failed := runCall(faults, info.FullMethod, func() { err = handle(srv, s) }); failed != nil {
				return failed
			}
			return shorten(err)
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

// statusMessageLimit limits the message of a handler's error, in bytes. gRPC sends it in a header, percent-encoded, and
// resets the stream if the headers exceed 16 KiB. An error with details contains the message a second time.
const statusMessageLimit = 2 << 10

// shorten truncates the message of an error, which can quote any part of a request.
func shorten(err error) error {
	s := status.Convert(err).Proto()
	if len(s.GetMessage()) <= statusMessageLimit {
		return err
	}
	s.Message = strings.ToValidUTF8(s.Message[:statusMessageLimit], "") + "..."
	return status.ErrorProto(s)
}
