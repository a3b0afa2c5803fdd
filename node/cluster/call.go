package cluster

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

// Method identifies an RPC between nodes, with its request and response types. Its value is the method name on the
// wire, which must not change. Errors are gRPC status errors, except for ErrAbsent, *Redirect and *UnreachableError.
type Method[Request, Response proto.Message] string

// Scope identifies the room instance that a call applies to. It is zero for calls that do not concern a room.
type Scope struct {
	Room  string
	Epoch uint64
}

// ErrAbsent means that the called node does not have the room or feature that the call needs. Try another node.
var ErrAbsent = errors.New("cluster: not available on that node")

// Redirect is the error that a node returns when another node must handle the call. It names that node.
type Redirect struct{ Node string }

func (r *Redirect) Error() string { return "cluster: the call must go to node " + r.Node }

// Serve registers fn as the handler of m on this node.
func (m Method[Request, Response]) Serve(c *Cluster, fn func(context.Context, Scope, Request) (Response, error)) {
	c.Handle(string(m), m.Handler(fn))
}

// Handler returns fn as a Handler, for a caller that adds to the encoded answer.
func (m Method[Request, Response]) Handler(fn func(context.Context, Scope, Request) (Response, error)) Handler {
	return func(ctx context.Context, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
		request := NewMessage[Request]()
		if err := proto.Unmarshal(call.Request, request); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		response, err := fn(ctx, Scope{call.Room, call.Epoch}, request)
		if to, ok := errors.AsType[*Redirect](err); ok {
			return &meshpb.RoomAnswer{Node: to.Node}, nil
		}
		if errors.Is(err, ErrAbsent) {
			return &meshpb.RoomAnswer{Absent: true}, nil
		}
		if err != nil {
			return nil, err
		}
		b, err := proto.Marshal(response)
		return &meshpb.RoomAnswer{Answer: b}, err
	}
}

// Call calls m on a node, which may be this one.
func (m Method[Request, Response]) Call(ctx context.Context, c *Cluster, node string, scope Scope, request Request) (Response, error) {
	var none Response
	b, err := proto.Marshal(request)
	if err != nil {
		return none, status.Error(codes.InvalidArgument, err.Error())
	}
	answer, err := c.Call(ctx, node, &meshpb.RoomCall{Room: scope.Room, Epoch: scope.Epoch, Method: string(m), Request: b})
	switch {
	case err != nil:
		return none, err
	case answer.Node != "":
		return none, &Redirect{answer.Node}
	case answer.Absent:
		return none, ErrAbsent
	}
	response := NewMessage[Response]()
	return response, proto.Unmarshal(answer.Answer, response)
}

// NewMessage returns an empty message of a pointer type.
func NewMessage[M proto.Message]() M {
	var m M
	return m.ProtoReflect().Type().New().Interface().(M)
}

// Handler handles a call whose request and response are still encoded.
type Handler func(context.Context, *meshpb.RoomCall) (*meshpb.RoomAnswer, error)

// Handle registers h for a method. Features use Method.Serve instead.
func (c *Cluster) Handle(method string, h Handler) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.methods[method] != nil {
		panic("cluster: method " + method + " is registered twice")
	}
	c.methods[method] = h
}

// Call is like Method.Call, but takes an encoded request. It pings the node first, because a partitioned node would
// otherwise execute the call on reconnecting, long after the caller had received an error. An *UnreachableError
// guarantees that the call was not executed.
func (c *Cluster) Call(ctx context.Context, node string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	if node == c.self {
		return c.Dispatch(ctx, call)
	}
	if err := c.reach(ctx, node); err != nil {
		return nil, err
	}
	return c.transport.Call(ctx, node, call)
}

// Dispatch is called by the Transport to handle a call from another node. Like all earlier releases, it responds to an
// unknown method with Absent, so that the caller tries another node.
func (c *Cluster) Dispatch(ctx context.Context, call *meshpb.RoomCall) (answer *meshpb.RoomAnswer, err error) {
	c.mu.Lock()
	h := c.methods[call.Method]
	c.mu.Unlock()
	if h == nil {
		return &meshpb.RoomAnswer{Absent: true}, nil
	}
	if failed := runCall(c.faults, call.Method, func() { answer, err = h(ctx, call) }); failed != nil {
		return nil, failed
	}
	return answer, err
}
