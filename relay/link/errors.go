package link

import (
	"errors"

	"github.com/quic-go/quic-go"
)

// Reasons why sessions and upstreams end.
var (
	ErrClosed    = errors.New("link: closed")
	ErrSilent    = errors.New("link: peer timed out: no packets received")
	ErrDied      = errors.New("link: peer is down: no reply to probes after a connection reset")
	ErrReplaced  = errors.New("link: replaced by a newer session")
	ErrForgotten = errors.New("link: peer removed")
	ErrRegions   = errors.New("link: restarted, because a room's regions exclude the node that it now passes through")
	ErrProtocol  = errors.New("link: protocol violation")
	// ErrRefused ends an upstream that the peer refused. It is wrapped in an error that includes the reason.
	ErrRefused = errors.New("link: refused by peer")
	// ErrEnded ends an upstream whose track has ended on the peer.
	ErrEnded = errors.New("link: track ended")
)

// Reasons why a channel refuses a message. The session stays up.
var (
	ErrFull     = errors.New("link: send queue full: peer is not reading fast enough")
	ErrTooLarge = errors.New("link: message too large")
)

// Orderly reports whether an error passed to Handler.Down means that the session was ended deliberately: a node shut
// down, called Forget for its peer, or started a new session.
func Orderly(err error) bool {
	if appErr, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return appErr.ErrorCode == codeClosed
	}
	return errors.Is(err, ErrClosed) || errors.Is(err, ErrForgotten) || errors.Is(err, ErrReplaced)
}
