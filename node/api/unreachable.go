package api

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// UnreachableError indicates that a call was not sent to a node because the node is not responding.
type UnreachableError struct {
	Node string
	// Failed is true if the rest of the cluster cannot reach the node either. Otherwise the node may still be serving
	// its participants on the other side of a network partition.
	Failed bool
	Cause  error
}

func (e *UnreachableError) Error() string {
	if e.Failed {
		return fmt.Sprintf("node %s has failed and its participants are reconnecting; retry", e.Node)
	}
	return fmt.Sprintf("node %s is not responding: %s; retry", e.Node, status.Convert(e.Cause).Message())
}

// GRPCStatus lets package status convert the error.
func (e *UnreachableError) GRPCStatus() *status.Status {
	return status.New(codes.Unavailable, e.Error())
}

func nodeFailed(err error) bool {
	e, ok := errors.AsType[*UnreachableError](err)
	return ok && e.Failed
}
