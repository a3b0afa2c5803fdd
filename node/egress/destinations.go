package egress

import (
	"context"
	"net"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/cast"
	"maille/node/limits/destination"
)

// checkStreamDestinations refuses stream URLs that are known to lead to a forbidden address.
func checkStreamDestinations(ctx context.Context, policy destination.Policy, urls ...string) error {
	for _, u := range urls {
		if u == "" {
			continue
		}
		if err := cast.CheckDestination(ctx, u, policy, net.DefaultResolver.LookupHost); err != nil {
			return destinationError(err)
		}
	}
	return nil
}

// destinationError returns the gRPC status error for a bucket or server that cannot be used.
func destinationError(err error) error {
	if destination.IsDenied(err) {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	return status.Error(codes.FailedPrecondition, err.Error())
}
