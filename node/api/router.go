package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/auth"
)

// Router answers a call with Request.Serve, with the response of another server, or with both. The response is encoded
// like the request.
type Router func(context.Context, *Request) ([]byte, error)

// Request is a call whose token, grants and scope have been checked.
type Request struct {
	Method string // "Service/Method"
	Claims *auth.Claims
	// HTTP has the headers, and Body the bytes as they arrived.
	HTTP *http.Request
	Body []byte
	JSON bool
	// Message is the decoded Body. It is empty if the method is unknown.
	Message proto.Message
	// Rooms lists the rooms that the call names. For an unknown method, it has the token's room, if any.
	Rooms []string
	// Serve executes the call on this node.
	Serve func() ([]byte, error)
}

// RelayedError is the error response of another server, which the caller receives unchanged.
type RelayedError struct {
	Status      int
	ContentType string
	Body        []byte
}

func (e *RelayedError) twirp() (body struct{ Code, Msg string }) {
	_ = json.Unmarshal(e.Body, &body) // a load balancer's error is not JSON
	return body
}

// Code returns the Twirp error code.
func (e *RelayedError) Code() string { return cmp.Or(e.twirp().Code, "unknown") }

func (e *RelayedError) Error() string {
	return fmt.Sprintf("HTTP %d: %.300s", e.Status, cmp.Or(e.twirp().Msg, http.StatusText(e.Status)))
}

// HTTPStatus returns the status with which a call's error is answered, or 200 for nil.
func HTTPStatus(err error) int {
	if err == nil {
		return http.StatusOK
	}
	return codeOf(err).http
}

// routable matches the names of methods that another server may have.
var routable = regexp.MustCompile(`^\w{1,100}/\w{1,100}$`)

// unknownMethod requires no grant, because the server that knows the method checks them.
func unknownMethod(refusal error) Method {
	m := NewMethod(func(*auth.Grants, proto.Message) string { return "" },
		func(context.Context, *emptypb.Empty) (*emptypb.Empty, error) { return nil, refusal })
	m.unknown = refusal
	return m
}

// route passes a call to Config.Router. The caller must not hold a slot.
func (x *exchange) route(ctx context.Context, claims *auth.Claims, request proto.Message, body []byte) ([]byte, error) {
	served := false
	q := &Request{
		Method: x.report.Method, Claims: claims, HTTP: x.r, Body: body, JSON: x.contentType == jsonType, Message: request,
		Rooms: RoomsOf(request),
		Serve: func() ([]byte, error) {
			if served = true; x.method.unknown != nil {
				return nil, x.method.unknown
			}
			release, err := x.takeSlot(ctx)
			if err != nil {
				return nil, err
			}
			defer release()
			return x.execute(ctx, request, body)
		},
	}
	if x.method.unknown != nil && claims.Video.Room != "" {
		q.Rooms = []string{claims.Video.Room}
	}
	response, err := x.cfg.Router(ctx, q)
	if served {
		return response, err
	}
	if x.started = true; x.cfg.Called != nil && !ReadOnly(q.Method) {
		if x.report.Result = "ok"; err != nil {
			x.report.Result = codeOf(err).name
		}
		x.cfg.Called(x.report)
	}
	return response, err
}

// RoomsOf returns the rooms that a message names, at any depth. The room that a request acts on comes first.
func RoomsOf(m proto.Message) (rooms []string) {
	add := func(room string) error {
		if room != "" && !slices.Contains(rooms, room) {
			rooms = append(rooms, room)
		}
		return nil
	}
	for _, f := range roomFields(m.ProtoReflect()) {
		_ = add(m.ProtoReflect().Get(f).String())
	}
	_ = eachRoom(m, add)
	return rooms
}
