package api

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
)

// Invoker calls a method of the server API, such as "RoomService/DeleteRoom", from within the node. Errors are gRPC
// status errors.
type Invoker func(ctx context.Context, method string, request proto.Message) (proto.Message, error)

// Invoke calls a method whose response has the type Response.
func Invoke[Response proto.Message](ctx context.Context, call Invoker, method string, request proto.Message) (Response, error) {
	answer, err := call(ctx, method, request)
	typed, _ := answer.(Response)
	return typed, err
}

type localCallerKey struct{}

// OnBehalfOf returns a context whose in-process calls are attributed to a user in the audit log.
func OnBehalfOf(ctx context.Context, caller, address string) context.Context {
	return context.WithValue(ctx, localCallerKey{}, Call{Caller: caller, Address: address})
}

// Call implements Invoker. The calling feature is responsible for authorization. The call is audited like one from the
// network, and counts against the shares of a room's participants, because browsers cause it.
func (h *Handler) Call(ctx context.Context, name string, request proto.Message) (proto.Message, error) {
	method, ok := h.methods[name]
	if !ok {
		return nil, status.Errorf(codes.Unimplemented, "the server API has no method %s", name)
	}
	who, _ := ctx.Value(localCallerKey{}).(Call)
	x := &exchange{Handler: h, method: method, report: describeRequest(request)}
	x.report.Method, x.report.Caller, x.report.Address = name, who.Caller, who.Address
	x.shares = sharesOf(&auth.Claims{Video: &auth.Grants{RoomJoin: true, Room: x.report.Room}}, nil)

	ctx, cancel := context.WithTimeout(ctx, max(callTimeout, method.timeout))
	defer cancel()
	release, err := x.takeSlot(ctx)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	defer release()
	return x.callAndReport(ctx, request)
}
