package api

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// UnreachableError says that a node was not asked to carry out a call, because it does not answer.
type UnreachableError struct {
	Node string
	// Failed is true if the rest of the cluster does not hear the node either. Otherwise it may
	// still serve its participants behind a partition.
	Failed bool
	Cause  error
}

func (e *UnreachableError) Error() string {
	if e.Failed {
		return fmt.Sprintf("node %s has failed and its participants are reconnecting; retry", e.Node)
	}
	return fmt.Sprintf("node %s does not answer: %s; retry", e.Node, status.Convert(e.Cause).Message())
}

// GRPCStatus lets package status convert the error.
func (e *UnreachableError) GRPCStatus() *status.Status {
	return status.New(codes.Unavailable, e.Error())
}

func nodeFailed(err error) bool {
	e, ok := errors.AsType[*UnreachableError](err)
	return ok && e.Failed
}
