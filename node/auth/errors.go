package auth

import (
	"errors"
	"net/http"
)

// Kind classifies why a token was rejected.
type Kind uint8

const (
	Missing Kind = iota + 1
	Malformed
	Expired
	NotYetValid
	WrongSignature
	UnknownKey
	NoGrant
	Withdrawn
	JobOver
	WithdrawnKey
)

// Error describes why a token was rejected. It never contains the token or a secret, so it can be logged and shown to
// users.
type Error struct {
	Kind Kind
	// Detail is optional text that is appended to the message for the Kind.
	Detail string
	// Err is the underlying cause. It is not included in the message.
	Err error
	// Temporary is true if the token may be valid, and this node lacks the keys to verify it.
	Temporary bool
}

// Error returns a message that clients can show to users.
func (e *Error) Error() string {
	s := messages[e.Kind]
	if e.Detail != "" {
		s += ": " + e.Detail
	}
	return s
}

func (e *Error) Unwrap() error { return e.Err }

var messages = map[Kind]string{
	Missing:        "no access token was given",
	Malformed:      "the access token is malformed",
	Expired:        "the access token has expired",
	NotYetValid:    "the access token is not valid yet",
	WrongSignature: "the access token has a wrong signature",
	UnknownKey:     "the access token was issued by an unknown API key",
	NoGrant:        "the access token does not allow this",
	Withdrawn:      "the access token is no longer valid: the participant was removed from the room",
	JobOver:        "the access token is no longer valid: this agent's job has ended",
	WithdrawnKey:   "the access token was issued by a revoked API key",
}

// KindOf returns the Kind of an *Error, and 0 for other errors.
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return 0
}

// Status returns the HTTP status for an *Error, and 0 for other errors. A missing grant is also 401, as in LiveKit's
// server, because LiveKit clients stop retrying on that status.
func Status(err error) int {
	switch e, ok := errors.AsType[*Error](err); {
	case !ok:
		return 0
	case e.Temporary:
		return http.StatusServiceUnavailable
	}
	return http.StatusUnauthorized
}
