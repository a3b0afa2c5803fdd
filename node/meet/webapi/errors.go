package webapi

import (
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
)

// Failure is an error response. The page translates the code.
type Failure struct {
	Status        int
	Code, Message string
}

func (f *Failure) Error() string { return f.Message }

// Fail returns a Failure.
func Fail(status int, code, message string) *Failure { return &Failure{status, code, message} }

// The failures that several parts of the service return.
var (
	// ErrNotFound is also the answer to a wrong link, which therefore reveals nothing about the meeting.
	ErrNotFound = Fail(http.StatusNotFound, "not_found",
		"this link is unknown, revoked or expired; ask the host for a new one")
	ErrSignIn     = Fail(http.StatusUnauthorized, "sign_in_required", "sign in first")
	ErrForbidden  = Fail(http.StatusForbidden, "forbidden", "your role does not allow this")
	ErrNotStarted = Fail(http.StatusConflict, "not_started", "nobody is in the meeting; join it first")
	ErrRestricted = Fail(http.StatusConflict, "restricted",
		"this would be stored outside the regions to which room_regions restricts the meeting")
	ErrUnavailable = Fail(http.StatusServiceUnavailable, "unavailable", "the service is temporarily unavailable; retry")
)

var (
	errNotInMeeting = Fail(http.StatusNotFound, "not_in_meeting", "this participant is not in the meeting")
	errPassExpired  = Fail(http.StatusUnauthorized, "bad_pass", "the pass has expired; open the meeting's link again")
	errBadToken     = Fail(http.StatusUnauthorized, "unauthenticated", "send the valid token of a room's participant")
	errCrossOrigin  = Fail(http.StatusForbidden, "forbidden", "requests from other sites are not allowed")
	errHostKey      = Fail(http.StatusForbidden, "bad_host_key", "this host link is incomplete; copy all of it")
	errQuota        = Fail(http.StatusConflict, "quota", "you have too many meetings; delete one first")
	ErrRateLimited  = Fail(http.StatusTooManyRequests, "rate_limited", "too many requests; retry in a few seconds")
	errStorageFull  = Fail(http.StatusInsufficientStorage, "storage_full",
		"the service's storage is full; notify your administrator")
	errLargeWithoutPass = Invalid("without a pass, the body can have at most %d bytes", smallBodySize)
)

var refusals = map[rights.Verdict]*Failure{
	rights.NeedsApproval:  {http.StatusForbidden, "forbidden", "a host must admit you first; open the meeting's link"},
	rights.Held:           {http.StatusForbidden, "forbidden", "a host has sent you to the waiting room"},
	rights.Ended:          {http.StatusForbidden, "ended", "a host has ended this meeting"},
	rights.Locked:         {http.StatusForbidden, "locked", "this meeting is locked; ask a host to unlock it"},
	rights.Removed:        {http.StatusForbidden, "removed", "a host has removed you from this meeting"},
	rights.SignedOut:      {http.StatusUnauthorized, "bad_pass", "you were signed out; open the meeting's link again"},
	rights.SignInRequired: ErrSignIn,
	rights.Forbidden:      ErrForbidden,
}

// Refusal returns the error for a verdict, or nil for rights.Admitted.
func Refusal(v rights.Verdict) error {
	if v == rights.Admitted {
		return nil
	}
	return refusals[v]
}

// Excluded returns the error for something that an encrypted meeting cannot have.
func Excluded(what rights.Exclusion) error {
	return Fail(http.StatusConflict, "encrypted", "this meeting is end-to-end encrypted, which excludes "+string(what))
}

// Invalid returns the error for a malformed request.
func Invalid(format string, a ...any) error {
	return Fail(http.StatusBadRequest, "invalid", fmt.Sprintf(format, a...))
}

// failureOf hides the messages of internal errors, which name nodes.
func failureOf(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	switch code := status.Code(err); {
	case errors.Is(err, directory.ErrNotFound), errors.Is(err, credentials.ErrForged):
		return ErrNotFound
	case errors.Is(err, credentials.ErrExpired):
		return errPassExpired
	case errors.Is(err, directory.ErrQuota):
		return errQuota
	case code == codes.NotFound:
		return errNotInMeeting
	case code == codes.InvalidArgument:
		return Fail(http.StatusBadRequest, "invalid", status.Convert(err).Message())
	case code == codes.ResourceExhausted, errors.Is(err, decisions.ErrFull):
		return errStorageFull
	}
	return ErrUnavailable
}
