package placement

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/placement/consensus"
	"maille/placement/policy"
	meshpb "maille/proto/mesh"
)

// Error describes a failed placement request. errors.Is compares only the Kind, which callers use to decide how to
// react.
type Error struct {
	Kind    meshpb.Error_Kind
	Message string
	Leader  string // for NOT_LEADER: the current leader, if known
}

// Errors for use with errors.Is.
var (
	ErrNotFound         = &Error{Kind: meshpb.Error_NOT_FOUND}
	ErrStaleEpoch       = &Error{Kind: meshpb.Error_STALE_EPOCH}
	ErrNotLeader        = &Error{Kind: meshpb.Error_NOT_LEADER}
	ErrNoQuorum         = &Error{Kind: meshpb.Error_NO_QUORUM}
	ErrInvalid          = &Error{Kind: meshpb.Error_INVALID}
	ErrRegionNotAllowed = &Error{Kind: meshpb.Error_REGION_NOT_ALLOWED}
	ErrNoNode           = &Error{Kind: meshpb.Error_NO_NODE}
	ErrFull             = &Error{Kind: meshpb.Error_FULL}
	ErrRegionConflict   = &Error{Kind: meshpb.Error_REGION_CONFLICT}
)

func (e *Error) Error() string {
	kind := strings.ReplaceAll(strings.ToLower(e.Kind.String()), "_", " ")
	if e.Message == "" {
		return "placement: " + kind
	}
	return "placement: " + kind + ": " + e.Message
}

func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Kind == e.Kind
}

// grpcCodes maps each error kind to a gRPC status code. Unavailable means that the request may succeed on another node,
// or later on the same node.
var grpcCodes = map[meshpb.Error_Kind]codes.Code{
	meshpb.Error_NOT_FOUND:          codes.NotFound,
	meshpb.Error_STALE_EPOCH:        codes.FailedPrecondition,
	meshpb.Error_NOT_LEADER:         codes.Unavailable,
	meshpb.Error_NO_QUORUM:          codes.Unavailable,
	meshpb.Error_INVALID:            codes.InvalidArgument,
	meshpb.Error_REGION_NOT_ALLOWED: codes.FailedPrecondition,
	meshpb.Error_NO_NODE:            codes.ResourceExhausted,
	meshpb.Error_FULL:               codes.ResourceExhausted,
	meshpb.Error_REGION_CONFLICT:    codes.FailedPrecondition,
}

// toError converts errors from other packages to *Error. Timeouts and connection failures become NO_QUORUM, because
// they mean that a required node did not respond.
func toError(err error) *Error {
	var e *Error
	switch {
	case errors.As(err, &e):
		return e
	case errors.Is(err, policy.ErrNoNode):
		return &Error{Kind: meshpb.Error_NO_NODE, Message: err.Error()}
	case errors.Is(err, policy.ErrRegionNotAllowed):
		return &Error{Kind: meshpb.Error_REGION_NOT_ALLOWED, Message: err.Error()}
	case errors.Is(err, consensus.ErrNotLeader):
		return &Error{Kind: meshpb.Error_NOT_LEADER}
	case errors.Is(err, consensus.ErrUncertain), errors.Is(err, consensus.ErrBusy), errors.Is(err, consensus.ErrStopped),
		errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &Error{Kind: meshpb.Error_NO_QUORUM, Message: err.Error()}
	default:
		return &Error{Kind: meshpb.Error_INVALID, Message: err.Error()}
	}
}

// resultError returns the error in the result of a command, or nil.
func resultError(r *meshpb.Result) error {
	if e := r.GetError(); e.GetKind() != meshpb.Error_NONE {
		return &Error{Kind: e.GetKind(), Message: e.GetMessage(), Leader: e.GetLeader()}
	}
	return nil
}

// Status converts err to a gRPC status error that carries the Error in its details.
func Status(err error) error {
	if err == nil {
		return nil
	}
	e := toError(err)
	st, detailErr := status.New(grpcCodes[e.Kind], e.Message).WithDetails(&meshpb.Error{
		Kind: e.Kind, Message: e.Message, Leader: e.Leader,
	})
	if detailErr != nil {
		return status.Error(grpcCodes[e.Kind], e.Message)
	}
	return st.Err()
}

// FromStatus is the inverse of Status. gRPC errors without an Error in their details, such as those caused by an
// unresponsive node, become NO_QUORUM.
func FromStatus(err error) error {
	if err == nil {
		return nil
	}
	st, ok := status.FromError(err)
	if !ok {
		return toError(err)
	}
	for _, d := range st.Details() {
		if e, ok := d.(*meshpb.Error); ok {
			return &Error{Kind: e.GetKind(), Message: e.GetMessage(), Leader: e.GetLeader()}
		}
	}
	return &Error{Kind: meshpb.Error_NO_QUORUM, Message: fmt.Sprintf("%s: %s", st.Code(), st.Message())}
}

// retryable reports whether the same request may succeed later or on another node.
func retryable(err error) bool {
	return errors.Is(err, ErrNotLeader) || errors.Is(err, ErrNoQuorum)
}
