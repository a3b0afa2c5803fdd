package signal

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"maille/node/auth"
)

// Error rejects a join with an HTTP status and a message that clients can show to users.
type Error struct {
	Status int
	Text   string
	// Err is the underlying cause. It is logged but never sent to the client.
	Err error
}

func (e *Error) Error() string {
	if e.Err != nil {
		return e.Text + ": " + e.Err.Error()
	}
	return e.Text
}

func (e *Error) Unwrap() error { return e.Err }

// ErrRoomMissing rejects a join to a room that does not exist and is not created automatically. livekit-client matches
// on this text.
var ErrRoomMissing = &Error{Status: http.StatusNotFound, Text: "requested room does not exist"}

// Unavailable returns a 503 error, which the client may retry.
func Unavailable(text string, err error) *Error {
	return &Error{Status: http.StatusServiceUnavailable, Text: text, Err: err}
}

func badRequest(format string, a ...any) *Error {
	return &Error{Status: http.StatusBadRequest, Text: fmt.Sprintf(format, a...)}
}

// Status returns the HTTP status and message for a join error; see Host.Join.
func Status(err error) (code int, text string) {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Status, e.Text
	}
	if code := auth.Status(err); code != 0 {
		e, _ := errors.AsType[*auth.Error](err)
		return code, e.Error()
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return http.StatusServiceUnavailable, "the room could not be reached in time"
	}
	return http.StatusInternalServerError, "internal error"
}

// Conn.Write fails with ErrSlow or ErrClosed.
var (
	ErrSlow   = errors.New("signal: client is reading too slowly")
	ErrClosed = errors.New("signal: socket is closed")
)

// Conn.Read fails with ErrBadMessage or ErrTooBig when it has closed the socket because of a message from the client.
var (
	ErrBadMessage = errors.New("signal: frame is not a valid message")
	ErrTooBig     = errors.New("signal: message is too big")
)

// Closed is the error that Conn.Read returns after the client has closed the socket.
type Closed struct {
	Code   int // 1005 if the client sent no code
	Reason string
}

func (c *Closed) Error() string {
	return fmt.Sprintf("signal: closed by client with %d %q", c.Code, c.Reason)
}
