package api

import (
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// CallMethod is the RoomCall method that makes a node place an outbound call. TransferMethod is the one that makes
	// it transfer a call.
	CallMethod     = "CreateSIPParticipant"
	TransferMethod = "TransferSIPParticipant"
	// answerTimeout is how long an API call waits for the phone to be answered. It matches LiveKit's server.
	answerTimeout = 80 * time.Second
	// trunkSyncTimeout is how long to wait for a new trunk to replicate to this node.
	trunkSyncTimeout = time.Second
)

// sipTransfer is the grant required to transfer a participant's call.
func sipTransfer(g *auth.Grants, request proto.Message) string {
	room := request.(*livekit.TransferSIPParticipantRequest).RoomName
	if missing := RoomAdmin(g, &livekit.RoomParticipantIdentity{Room: room}); missing != "" {
		return missing
	}
	return sipCall(g, request)
}

// OutboundTrunks returns all outbound trunks.
func OutboundTrunks(records *shared.Store) []*livekit.SIPOutboundTrunkInfo {
	return entries[livekit.SIPOutboundTrunkInfo](records, sipOut)
}

// OutboundTrunk returns an outbound trunk, including its password. If another node has just created the trunk, it waits
// for the trunk to replicate.
func OutboundTrunk(ctx context.Context, records *shared.Store, id string) (*livekit.SIPOutboundTrunkInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, trunkSyncTimeout)
	defer cancel()
	records.Await(ctx, sipOut+id)
	t := new(livekit.SIPOutboundTrunkInfo)
	return t, sip{records: records}.load(sipOut, id, t)
}

// call places an outbound call from the nearest node that serves the room, falling back to the local node.
func (s sip) call(ctx context.Context, q *livekit.CreateSIPParticipantRequest) (*livekit.SIPParticipantInfo, error) {
	if !validName(q.RoomName) {
		return nil, status.Error(codes.InvalidArgument, "room_name is missing or too long")
	}
	r, nodes := rooms{s.mesh}, []string(nil)
	if record := s.mesh.Room(q.RoomName); record != nil {
		nodes = r.nodesOf(record)
	}
	if !slices.Contains(nodes, s.mesh.Self()) {
		nodes = append(nodes, s.mesh.Self())
	}
	b, err := proto.Marshal(q)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	failed := status.Errorf(codes.FailedPrecondition, "%s cannot place outbound calls at the moment; check that sip.port is set in the configuration", strings.Join(nodes, " and "))
	for _, node := range nodes {
		a, err := s.mesh.Call(ctx, node, &meshpb.RoomCall{Room: q.RoomName, Method: CallMethod, Request: b})
		switch code := status.Code(err); {
		case code == codes.Unavailable: // the node did not start the call
			failed = err
		case code == codes.Unimplemented: // the node runs an older version
		case err != nil:
			return nil, err
		case !a.Absent:
			out := new(livekit.SIPParticipantInfo)
			return out, proto.Unmarshal(a.Answer, out)
		}
	}
	return nil, failed
}

func (s sip) transfer(ctx context.Context, q *livekit.TransferSIPParticipantRequest) (*emptypb.Empty, error) {
	r, out := rooms{s.mesh}, new(emptypb.Empty)
	record, err := r.record(q.RoomName)
	if err != nil {
		return nil, err
	}
	open, err := r.forward(ctx, record, TransferMethod, q, out)
	if err == nil && !open {
		err = status.Errorf(codes.NotFound, "participant does not exist: room %q is empty", record.Name)
	}
	return out, err
}
