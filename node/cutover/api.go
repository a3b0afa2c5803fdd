package cutover

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/auth"
	"maille/proto/livekit"
)

// Router returns the api.Router of the node. It returns nil for a nil Service.
func (s *Service) Router() api.Router {
	if s == nil {
		return nil
	}
	return s.route
}

func (s *Service) route(ctx context.Context, q *api.Request) ([]byte, error) {
	owner, err := s.ownerOf(ctx, q.Message)
	if err != nil {
		return nil, err
	}
	if list, isList := lists[q.Method]; isList {
		return s.list(ctx, q, list, cmp.Or(owner, s.sideOfNames(ctx, q.Message)))
	}
	on, err := s.sideOfRooms(ctx, q, owner)
	if err != nil {
		return nil, err
	}
	response, err := s.send(ctx, q, on)
	if owner == livekitSide && lacksService(err) { // neither side has the ID, which the node's own answer says
		return s.send(ctx, q, mailleSide)
	}
	return response, err
}

// sideOfRooms returns the one side of the rooms that a call names. on is the side of the call's object, or noSide. A
// further room that is new joins that side, so that a participant can be moved to a new room.
func (s *Service) sideOfRooms(ctx context.Context, q *api.Request, on side) (side, error) {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	for _, room := range q.Rooms {
		found, err := s.sideOf(ctx, room, access(!api.ReadOnly(q.Method)), on)
		if err != nil {
			return noSide, err
		}
		if on != noSide && found != on {
			return noSide, status.Errorf(codes.FailedPrecondition,
				"this call cannot cross between maille and LiveKit during the cutover: it belongs to %s, and room %q to %s", sideNames[on], room, sideNames[found])
		}
		on = found
	}
	switch {
	case on != noSide:
		return on, nil
	case s.rule().Share == fullShare: // a call without a room, such as for a new trunk
		return mailleSide, nil
	}
	return livekitSide, nil
}

// ownerOf returns the side of the recording, ingress, dispatch rule or trunk that a request names by its ID, or noSide.
// IDs are random, so whatever the nodes do not have can only be LiveKit's.
func (s *Service) ownerOf(ctx context.Context, request proto.Message) (side, error) {
	var (
		id, method string
		query      proto.Message
	)
	switch r := request.(type) {
	case *livekit.CreateSIPParticipantRequest: // follows its room, whichever trunk it names
	case interface{ GetEgressId() string }:
		id = r.GetEgressId()
		method, query = listEgress, &livekit.ListEgressRequest{EgressId: id}
	case interface{ GetIngressId() string }:
		id = r.GetIngressId()
		method, query = listIngress, &livekit.ListIngressRequest{IngressId: id}
	case interface{ GetSipDispatchRuleId() string }:
		id = r.GetSipDispatchRuleId()
		method, query = listRules, &livekit.ListSIPDispatchRuleRequest{DispatchRuleIds: []string{id}}
	case interface{ GetSipTrunkId() string }:
		id = r.GetSipTrunkId()
		method, query = listTrunks, new(livekit.ListSIPTrunkRequest)
	}
	if id == "" {
		return noSide, nil
	}
	response, err := s.deps.Call(ctx, method, query)
	switch {
	case status.Code(err) == codes.NotFound:
	case err != nil:
		return noSide, err
	case slices.Contains(lists[method].ids(response), id):
		return mailleSide, nil
	}
	return livekitSide, nil
}

// sideOfNames returns the side of the rooms that ListRooms names, if they all have the same one, and otherwise noSide. A
// backend can thus read its room while the other side is down.
func (s *Service) sideOfNames(ctx context.Context, request proto.Message) side {
	list, _ := request.(*livekit.ListRoomsRequest)
	on := noSide
	for _, room := range list.GetNames() {
		found := mailleSide
		if assignable(room) {
			found = map[verdict]side{serve: mailleSide, forward: livekitSide}[s.know(ctx, room).verdict()]
		}
		if found == noSide || on != noSide && found != on {
			return noSide
		}
		on = found
	}
	return on
}

// send executes a call on one side.
func (s *Service) send(ctx context.Context, q *api.Request, on side) (response []byte, err error) {
	if on == mailleSide {
		response, err = q.Serve()
	} else {
		response, err = s.forward(ctx, q)
	}
	code := api.HTTPStatus(err)
	s.metrics.countCall(on, code >= http.StatusInternalServerError && !lacksService(err) || code == http.StatusRequestTimeout)
	return response, err
}

// connectionHeaders concern only the connection between the caller and the node (RFC 9110, 7.6.1), or the encoding that
// the node must be able to read.
var connectionHeaders = []string{"Connection", "Keep-Alive", "Proxy-Authorization", "Proxy-Connection", "TE", "Upgrade", "Expect", "Accept-Encoding"}

// forward keeps a deadline that is later than forwardTimeout. Such a call waits for a phone, after it has opened its room.
func (s *Service) forward(ctx context.Context, q *api.Request) ([]byte, error) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(q.HTTP.Context(), max(time.Until(deadline), forwardTimeout))
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	header := q.HTTP.Header.Clone()
	for _, name := range connectionHeaders {
		header.Del(name)
	}
	token, _ := auth.FromRequest(q.HTTP) // it may be in the query
	header.Set("Authorization", "Bearer "+token)
	s.setClientAddress(header, q.HTTP)
	return s.livekit.post(ctx, q.Method, header, q.Body)
}
