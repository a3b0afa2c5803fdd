package room

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/proto/livekit"
)

const (
	// rpcTimeout is the default time allowed for a participant to respond to an RPC, and rpcAckTimeout the time allowed
	// to acknowledge the request. Both match LiveKit's server.
	rpcTimeout    = 10 * time.Second
	rpcAckTimeout = 2 * time.Second
	// rpcMaxPayload is the maximum request payload in bytes. Clients reject larger ones.
	rpcMaxPayload = 15 << 10
)

// rpcError converts a LiveKit RPC error to a status error. Package api maps its numeric code to a Twirp code.
func rpcError(e *livekit.RpcError) error {
	text := fmt.Sprintf("RpcError %d: %s", e.Code, e.Message)
	if e.Data != "" {
		text += ": " + e.Data
	}
	return status.Error(codes.Aborted, text)
}

// PerformRPC calls an RPC method on a participant's client. It waits for the response outside the room's loop.
func (a *API) PerformRPC(ctx context.Context, q *livekit.PerformRpcRequest) (*livekit.PerformRpcResponse, error) {
	r := a.room
	switch {
	case q.DestinationIdentity == "":
		return nil, status.Error(codes.InvalidArgument, "destination identity is required")
	case max(len(q.Payload), len(q.Method)) > rpcMaxPayload:
		return nil, rpcError(&livekit.RpcError{Code: 1402, Message: "Request payload too large"})
	}
	timeout := cmp.Or(time.Duration(q.ResponseTimeoutMs)*time.Millisecond, rpcTimeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response := make(chan *livekit.RpcResponse, 2) // a nil value is the acknowledgement
	var (
		err    error
		forget func()
	)
	closed := r.call(func() {
		switch m := r.roster.Get(q.DestinationIdentity); {
		case m == nil:
			err = r.participantNotFound(q.DestinationIdentity)
		case m.Node != r.env.Self():
			err = &ElsewhereError{m.Node}
		case r.forwarded[q.DestinationIdentity] != nil:
			_, err = r.forwarded[q.DestinationIdentity].handleRequest(q)
		default:
			forget, err = r.data.Request(q.DestinationIdentity, &livekit.RpcRequest{
				Method: q.Method, Payload: q.Payload, ResponseTimeoutMs: uint32(timeout.Milliseconds()), Version: 1,
			}, func(a *livekit.RpcResponse) {
				select {
				case response <- a:
				default: // drop duplicate responses
				}
			})
		}
	})
	if err != nil {
		return nil, err
	}
	if closed != nil {
		return nil, ErrNotExecuted
	}
	unconfirmed := time.After(rpcAckTimeout)
	for {
		select {
		case a := <-response:
			if a == nil {
				unconfirmed = nil
				continue
			}
			if e := a.GetError(); e != nil {
				return nil, rpcError(e)
			}
			return &livekit.PerformRpcResponse{Payload: a.GetPayload()}, nil
		case <-unconfirmed:
			r.post(forget)
			return nil, rpcError(&livekit.RpcError{Code: 1501, Message: "Connection timeout"})
		case <-ctx.Done():
			r.post(forget)
			return nil, rpcError(&livekit.RpcError{Code: 1502, Message: "Response timeout"})
		}
	}
}
