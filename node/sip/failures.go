package sip

import (
	"errors"
	"sync/atomic"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// failure is the cause of a failed call that an operator has to fix. A wrong PIN, a busy line, a full meeting and a
// planned drain are not failures.
type failure uint8

const (
	noCapacity  failure = iota // the node is at its limit of calls or media ports, or overloaded
	joinFailed                 // the cluster could not put a caller into their room
	noAudio                    // no RTP packet arrived within firstPacketTimeout
	trunkFailed                // the trunk of an outbound call is unreachable, fails, or rejects the credentials
	numFailures
)

// failureLabels are metric label values and must not change.
var failureLabels = [numFailures]string{"capacity", "join", "no_audio", "trunk"}

type failures [numFailures]atomic.Uint64

func (f *failures) add(cause failure) { f[cause].Add(1) }

// countRefusal counts an error of admission control.
func (f *failures) countRefusal(err error) {
	if !errors.Is(err, errNotAccepting) && !errors.Is(err, errNumberLimit) {
		f.add(noCapacity)
	}
}

// countJoinError counts at most one failure for a call, which retries its join for as long as the caller waits.
func (c *call) countJoinError(err error) {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Internal:
		if c.ctx.Err() == nil && c.service.serving() && !c.joinCounted.Swap(true) {
			c.service.failures.add(joinFailed)
		}
	}
}

// blamesTrunk reports whether the final response to an outbound INVITE is about the trunk instead of the callee.
func blamesTrunk(res *sip.Response) bool {
	return res.StatusCode == sip.StatusUnauthorized || res.StatusCode == sip.StatusProxyAuthRequired || res.StatusCode/100 == 5
}
