package sip

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/cluster"
	"maille/node/sip/registry"
	"maille/placement/state"
	"maille/proto/livekit"
)

const (
	// callMethod asks a node to place an outbound call. A node that cannot place calls returns cluster.ErrAbsent.
	callMethod cluster.Method[*livekit.CreateSIPParticipantRequest, *livekit.SIPParticipantInfo] = "CreateSIPParticipant"
	// transferMethod asks the node that serves a participant to transfer that participant's call.
	transferMethod cluster.Method[*livekit.TransferSIPParticipantRequest, *livekit.TransferSIPParticipantResponse] = "TransferSIPParticipant"
)

const (
	// answerTimeout is the default ringing timeout of an API call that waits for the answer, and unattendedRingingTimeout
	// that of an outbound call for which none waits. Both match LiveKit's server.
	answerTimeout            = 80 * time.Second
	unattendedRingingTimeout = 3 * time.Minute
	// maxRingingTimeout caps a request's own ringing timeout, during which it occupies a call slot of the API.
	maxRingingTimeout = time.Hour
	// setupTimeout is what an API call may take in addition to the ringing: finding a node, DNS and joining the room.
	setupTimeout = 30 * time.Second
)

// ringingTimeout returns a request's own timeout, which may be nil, or else the default.
func ringingTimeout(own *durationpb.Duration, byDefault time.Duration) time.Duration {
	if d := own.AsDuration(); d > 0 {
		return min(d, maxRingingTimeout)
	}
	return byDefault
}

// ringingTimeoutOf returns how long the phone of an outbound call may ring.
func ringingTimeoutOf(q *livekit.CreateSIPParticipantRequest) time.Duration {
	if q.WaitUntilAnswered {
		return ringingTimeout(q.RingingTimeout, answerTimeout)
	}
	return ringingTimeout(q.RingingTimeout, unattendedRingingTimeout)
}

// sipTransfer is the grant required to transfer a participant's call.
func sipTransfer(g *auth.Grants, request proto.Message) string {
	room := request.(*livekit.TransferSIPParticipantRequest).RoomName
	if missing := api.RoomAdmin(g, &livekit.RoomParticipantIdentity{Room: room}); missing != "" {
		return missing
	}
	return api.SIPCall(g, request)
}

// register registers the livekit.SIP service and the node-to-node RPC methods.
func (s *Service) register() {
	methods := s.registry.Methods()
	methods["SIP/CreateSIPParticipant"] = api.NewMethod(api.SIPCall, s.forwardCall).Within(maxRingingTimeout + setupTimeout)
	methods["SIP/TransferSIPParticipant"] = api.NewMethod(sipTransfer, s.forwardTransfer).Within(maxRingingTimeout + setupTimeout)
	s.deps.API(methods)
	callMethod.Serve(s.deps.Cluster, s.placeCall)
	transferMethod.Serve(s.deps.Cluster, s.transferCall)
}

// forwardCall places an outbound call from the first of callingNodes that can.
func (s *Service) forwardCall(ctx context.Context, q *livekit.CreateSIPParticipantRequest) (*livekit.SIPParticipantInfo, error) {
	if q.RoomName == "" || len(q.RoomName) > state.MaxName {
		return nil, status.Error(codes.InvalidArgument, "room_name is missing or too long")
	}
	timeout := setupTimeout
	if q.WaitUntilAnswered {
		if patience := api.RequestedTimeout(ctx); q.RingingTimeout.AsDuration() <= 0 && patience > answerTimeout {
			q.RingingTimeout = durationpb.New(min(patience, unattendedRingingTimeout))
		}
		timeout += ringingTimeoutOf(q)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if scope := s.registry.Scope(ctx); scope != nil {
		if _, err := s.outboundTrunk(ctx, scope, q); err != nil {
			return nil, err
		}
	}
	nodes := s.callingNodes(q.RoomName)
	if len(nodes) == 0 {
		return nil, status.Errorf(codes.FailedPrecondition, "no node is available in the regions to which room %q is restricted", q.RoomName)
	}
	failed := status.Errorf(codes.FailedPrecondition, "%s cannot place outbound calls at the moment; check that sip.port is set in the configuration", strings.Join(nodes, " and "))
	for _, node := range nodes {
		info, err := callMethod.Call(ctx, s.deps.Cluster, node, cluster.Scope{Room: q.RoomName}, q)
		switch code := status.Code(err); {
		case errors.Is(err, cluster.ErrAbsent):
		case code == codes.Unavailable: // the node did not start the call
			failed = err
		default:
			return info, err
		}
	}
	return nil, failed
}

// callingNodes lists the nodes that serve a room, nearest first, and then this node. If this node is outside the room's
// regions, the nodes in those regions take its place.
func (s *Service) callingNodes(room string) (nodes []string) {
	if record := s.deps.Raft.State().Room(room); record != nil {
		nodes = s.deps.Rooms.ServingNodes(record)
	}
	add := func(node string) {
		if !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	if s.mayServe(room, nil) {
		add(s.deps.Cluster.Self())
		return nodes
	}
	for _, m := range s.otherNodes(room, nil) {
		add(m.Name)
	}
	return nodes
}

func (s *Service) forwardTransfer(ctx context.Context, q *livekit.TransferSIPParticipantRequest) (*livekit.TransferSIPParticipantResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, ringingTimeout(q.RingingTimeout, answerTimeout)+setupTimeout)
	defer cancel()
	registry.MarkScoped(q, s.registry.Scope(ctx) != nil)
	out := new(livekit.TransferSIPParticipantResponse)
	if err := s.deps.Rooms.CallParticipant(ctx, q.RoomName, string(transferMethod), q, out); err != nil {
		return nil, err
	}
	return out, nil
}
