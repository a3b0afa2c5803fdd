package room

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	"maille/relay/fault"
)

// API executes the methods of LiveKit's RoomService on a room. It is safe for concurrent use. Its errors are
// *ElsewhereError, ErrNotExecuted, and gRPC status errors such as *IncompleteError.
type API struct {
	room *Room
	// written is set by a method whose response must wait until other nodes know the change. The loop owns it.
	written *write
}

// ElsewhereError names the node that serves the participant, where the request must be repeated.
type ElsewhereError struct{ Node string }

func (e *ElsewhereError) Error() string { return "room: the participant is on node " + e.Node }

// ErrNotExecuted means that the room had closed on this node, so the request may be repeated on another.
var ErrNotExecuted = errors.New("room: closed before the request")

var errPanic = status.Error(codes.Internal, fault.ErrPanic.Error())

// onLoop runs a method on the room's loop, and then waits for API.written.
func onLoop[Response any](ctx context.Context, a *API, method func() (Response, error)) (Response, error) {
	var (
		response Response
		w        *write
	)
	err := ErrNotExecuted
	_ = a.room.call(func() {
		err = errPanic // a request that crashes the room must not be repeated on another node
		a.written = nil
		response, err = method()
		w, a.written = a.written, nil
	})
	if w != nil && err == nil {
		err = w.acknowledge(ctx)
	}
	return response, err
}

func (r *Room) Info() (info *livekit.Room) {
	_ = r.call(func() { info = r.info() })
	return info
}

// IncompleteError indicates that the roster is missing the participants of some of the room's nodes. The
// response that comes with it has those that are known.
type IncompleteError struct {
	Room  string
	Nodes []string
	// Otherwise is the error that the call would return if those nodes had no participants. It may be nil.
	Otherwise error
}

func (e *IncompleteError) Error() string {
	return fmt.Sprintf("node %s has not synced its participants for room %q; retry", strings.Join(e.Nodes, " and "), e.Room)
}

// GRPCStatus lets package status convert the error.
func (e *IncompleteError) GRPCStatus() *status.Status {
	return status.New(codes.Unavailable, e.Error())
}

// ifComplete returns err if the roster is complete. It returns an *IncompleteError if one of the room's nodes is
// unreachable and that node's participants are unknown.
func (r *Room) ifComplete(err error) error {
	if missing := r.exchange.Missing(); len(missing) > 0 {
		return &IncompleteError{Room: r.name, Nodes: missing, Otherwise: err}
	}
	return err
}

// ListParticipants returns the participants on all nodes.
func (a *API) ListParticipants(
	ctx context.Context, _ *livekit.ListParticipantsRequest,
) (*livekit.ListParticipantsResponse, error) {
	return onLoop(ctx, a, func() (*livekit.ListParticipantsResponse, error) {
		out := new(livekit.ListParticipantsResponse)
		for _, m := range a.room.roster.Members() {
			out.Participants = append(out.Participants, m.Info)
		}
		return out, a.room.ifComplete(nil)
	})
}

// maxPageSize limits the response to ListParticipantsAfter, in bytes. It is half the size limit of a gRPC message.
const maxPageSize = 2 << 20

// ListParticipantsAfter returns the next page of a participant list that is too large for one message between nodes.
// The page starts after the identity in the request, and is empty at the end of the list.
func (a *API) ListParticipantsAfter(
	ctx context.Context, q *livekit.RoomParticipantIdentity,
) (*livekit.ListParticipantsResponse, error) {
	all, err := a.ListParticipants(ctx, nil)
	listed := func(p *livekit.ParticipantInfo) bool { return p.Identity <= q.Identity }
	size := func(p *livekit.ParticipantInfo) int { return proto.Size(p) }
	page, _ := takeUpTo(slices.DeleteFunc(all.GetParticipants(), listed), maxPageSize, size)
	return &livekit.ListParticipantsResponse{Participants: page}, err
}

// GetParticipant returns a participant on any node.
func (a *API) GetParticipant(
	ctx context.Context, q *livekit.RoomParticipantIdentity,
) (*livekit.ParticipantInfo, error) {
	return onLoop(ctx, a, func() (*livekit.ParticipantInfo, error) {
		if m := a.room.roster.Get(q.Identity); m != nil {
			return m.Info, nil
		}
		return nil, a.room.participantNotFound(q.Identity)
	})
}

func (r *Room) participantNotFound(identity string) error {
	return r.ifComplete(status.Errorf(codes.NotFound, "participant does not exist: %q in room %q", identity, r.name))
}

// SendData sends a data packet that has no sender.
func (a *API) SendData(ctx context.Context, q *livekit.SendDataRequest) (*livekit.SendDataResponse, error) {
	to, reliable := q.DestinationIdentities, q.Kind == livekit.DataPacket_RELIABLE
	packet := &livekit.UserPacket{Payload: q.Data, Topic: q.Topic, DestinationIdentities: to, Nonce: q.Nonce}
	return onLoop(ctx, a, func() (*livekit.SendDataResponse, error) {
		if err := a.room.data.Send(packet, reliable, to, q.DestinationSids); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		if reliable {
			a.written = &write{room: a.room}
		}
		return new(livekit.SendDataResponse), nil
	})
}
