package meet

import (
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
)

// failure is an error response. The page translates the code.
type failure struct {
	status        int
	code, message string
}

func (f *failure) Error() string { return f.message }

var (
	// errNotFound is also the answer to a wrong link, which therefore reveals nothing about the meeting.
	errNotFound     = &failure{http.StatusNotFound, "not_found", "this link is unknown, revoked or expired; ask the host for a new one"}
	errNotInMeeting = &failure{http.StatusNotFound, "not_in_meeting", "this participant is not in the meeting"}
	errSignIn       = &failure{http.StatusUnauthorized, "sign_in_required", "sign in first"}
	errPassExpired  = &failure{http.StatusUnauthorized, "bad_pass", "the pass has expired; open the meeting's link again"}
	errForbidden    = &failure{http.StatusForbidden, "forbidden", "your role does not allow this"}
	errCrossOrigin  = &failure{http.StatusForbidden, "forbidden", "requests from other sites are not allowed"}
	errHostKey      = &failure{http.StatusForbidden, "bad_host_key", "this host link is incomplete; copy all of it"}
	errRefused      = &failure{http.StatusForbidden, "refused", "a host has declined your request to join"}
	errQuota        = &failure{http.StatusConflict, "quota", "you have too many meetings; delete one first"}
	errNotStarted   = &failure{http.StatusConflict, "not_started", "nobody is in the meeting; join it first"}
	errRestricted   = &failure{http.StatusConflict, "restricted", "this would be stored on all nodes, but room_regions restricts the meeting"}
	errRateLimited  = &failure{http.StatusTooManyRequests, "rate_limited", "too many requests; retry in a few seconds"}
	errUnavailable  = &failure{http.StatusServiceUnavailable, "unavailable", "the service is temporarily unavailable; retry"}
	errStorageFull  = &failure{http.StatusInsufficientStorage, "storage_full", "the service's storage is full; notify your administrator"}
)

// refusals holds the error for every verdict except Admitted.
var refusals = map[admission.Verdict]*failure{
	admission.NeedsApproval:  {http.StatusForbidden, "forbidden", "a host must admit you first; open the meeting's link"},
	admission.Ended:          {http.StatusForbidden, "ended", "a host has ended this meeting"},
	admission.Locked:         {http.StatusForbidden, "locked", "this meeting is locked; ask a host to unlock it"},
	admission.Removed:        {http.StatusForbidden, "removed", "a host has removed you from this meeting"},
	admission.SignInRequired: errSignIn,
}

func invalid(format string, a ...any) error {
	return &failure{http.StatusBadRequest, "invalid", fmt.Sprintf(format, a...)}
}

// failureOf hides the messages of internal errors, which name nodes.
func failureOf(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	switch code := status.Code(err); {
	case errors.Is(err, directory.ErrNotFound):
		return errNotFound
	case errors.Is(err, directory.ErrQuota):
		return errQuota
	case code == codes.NotFound:
		return errNotInMeeting
	case code == codes.InvalidArgument:
		return &failure{http.StatusBadRequest, "invalid", status.Convert(err).Message()}
	case code == codes.ResourceExhausted:
		return errStorageFull
	}
	return errUnavailable
}

// unlessGone ignores the error of a call whose room, participant or track no longer exists.
func unlessGone(err error) error {
	if status.Code(err) == codes.NotFound {
		return nil
	}
	return err
}
