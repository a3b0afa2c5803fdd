package room

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/room/changelog"
	"maille/node/room/liveness"
	"maille/node/room/media"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay/fault"
)

// apiCall executes a server API method on the room's loop. If another node serves the participant, it returns that
// node's name instead.
type apiCall func(r *Room, request []byte) (answer proto.Message, node string, err error)

// apiCalls maps the method names of LiveKit's RoomService to their handlers.
var apiCalls = map[string]apiCall{
	"ListParticipants":      (*Room).listParticipants,
	"ListParticipantsAfter": (*Room).listParticipantsAfter,
	"GetParticipant":        (*Room).getParticipant,
	"SendData":              (*Room).sendData,
	"RemoveParticipant":     (*Room).removeParticipant,
	"MutePublishedTrack":    onParticipant((*Participant).muteTrack),
	"UpdateParticipant":     onParticipant((*Participant).update),
	"UpdateSubscriptions":   onParticipant((*Participant).updateSubscriptions),
	"MoveParticipant":       onParticipant((*Participant).moveToRoom),
}

var errPanic = status.Error(codes.Internal, fault.ErrPanic.Error())

// Call executes a server API method. If the answer names a node, that node serves the participant and the caller must
// retry the request there. Errors are gRPC status errors. If the error is an *IncompleteError, the answer contains the
// participants known to this node.
func (r *Room) Call(ctx context.Context, method string, request []byte) (*meshpb.RoomAnswer, error) {
	if method == "PerformRpc" {
		return r.performRPC(ctx, request)
	}
	call := apiCalls[method]
	if call == nil {
		return nil, status.Errorf(codes.Unimplemented, "this node does not implement %s", method)
	}
	var (
		answer proto.Message
		node   string
		err    = errPanic // until call returns
		w      *write
	)
	started := false
	closed := r.call(func() {
		started = true
		r.written = nil
		answer, node, err = call(r, request)
		w, r.written = r.written, nil
	})
	// A call that crashed the room must not be retried on another node, where it would do the same.
	if closed != nil && !started {
		return &meshpb.RoomAnswer{Absent: true}, nil
	}
	if answer == nil {
		return &meshpb.RoomAnswer{Node: node}, err
	}
	if w != nil && err == nil {
		if err := w.acknowledge(ctx); err != nil {
			return nil, err
		}
	}
	b, invalid := proto.Marshal(answer)
	return &meshpb.RoomAnswer{Answer: b}, cmp.Or(invalid, err)
}

func (r *Room) Info() (info *livekit.Room) {
	_ = r.call(func() { info = r.info() })
	return info
}

// IncompleteError indicates that the roster is missing the participants of some of the room's nodes.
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

func (r *Room) listParticipants([]byte) (proto.Message, string, error) {
	out := new(livekit.ListParticipantsResponse)
	for _, m := range r.roster.Members() {
		out.Participants = append(out.Participants, m.Info)
	}
	return out, "", r.ifComplete(nil)
}

// maxPageSize limits the response to ListParticipantsAfter, in bytes. It is half the size limit of a gRPC message.
const maxPageSize = 2 << 20

// listParticipantsAfter returns the next page of a participant list that is too large for one message between nodes.
// The page starts after the identity in the request, and is empty at the end of the list.
func (r *Room) listParticipantsAfter(request []byte) (proto.Message, string, error) {
	q := new(livekit.RoomParticipantIdentity)
	if err := proto.Unmarshal(request, q); err != nil {
		return nil, "", err
	}
	out := new(livekit.ListParticipantsResponse)
	for _, m := range r.roster.Members() {
		if m.Info.Identity > q.Identity {
			out.Participants = append(out.Participants, m.Info)
		}
	}
	out.Participants, _ = takeUpTo(out.Participants, maxPageSize, func(p *livekit.ParticipantInfo) int { return proto.Size(p) })
	return out, "", r.ifComplete(nil)
}

func (r *Room) getParticipant(request []byte) (proto.Message, string, error) {
	q := new(livekit.RoomParticipantIdentity)
	if err := proto.Unmarshal(request, q); err != nil {
		return nil, "", err
	}
	if m := r.roster.Get(q.Identity); m != nil {
		return m.Info, "", nil
	}
	return nil, "", r.participantNotFound(q.Identity)
}

func (r *Room) participantNotFound(identity string) error {
	return r.ifComplete(status.Errorf(codes.NotFound, "participant does not exist: %q in room %q", identity, r.name))
}

func (r *Room) sendData(request []byte) (proto.Message, string, error) {
	d := new(livekit.SendDataRequest)
	if err := proto.Unmarshal(request, d); err != nil {
		return nil, "", err
	}
	u := &livekit.UserPacket{Payload: d.Data, Topic: d.Topic, DestinationIdentities: d.DestinationIdentities, Nonce: d.Nonce}
	if err := r.data.Send(u, d.Kind == livekit.DataPacket_RELIABLE, d.DestinationIdentities, d.DestinationSids); err != nil {
		return nil, "", status.Error(codes.InvalidArgument, err.Error())
	}
	if d.Kind == livekit.DataPacket_RELIABLE {
		r.written = &write{room: r}
	}
	return new(livekit.SendDataResponse), "", nil
}

// onParticipant returns an apiCall that must run on the node that serves the participant.
func onParticipant[In any, Request interface {
	*In
	proto.Message
	GetIdentity() string
}](do func(*Participant, Request) (proto.Message, error)) apiCall {
	return func(r *Room, b []byte) (proto.Message, string, error) {
		request := Request(new(In))
		if err := proto.Unmarshal(b, request); err != nil {
			return nil, "", err
		}
		m := r.roster.Get(request.GetIdentity())
		p := r.local[request.GetIdentity()]
		switch {
		case m == nil && p != nil && p.takeover != nil:
			return nil, "", errMigrating(p.identity)
		case m == nil:
			return nil, "", r.participantNotFound(request.GetIdentity())
		case m.Node != r.env.Self():
			return nil, m.Node, nil
		}
		if f := r.forwarded[request.GetIdentity()]; f != nil {
			r.written = &write{room: cmp.Or(f.from.source, r)}
			answer, err := f.handleRequest(request)
			return answer, "", err
		}
		if p == nil || p.session.State >= liveness.Moving {
			return nil, "", errMigrating(request.GetIdentity())
		}
		r.written = p.newWrite()
		var answer proto.Message
		err := errPanic // until do returns
		_ = r.guard(p, func() { answer, err = do(p, request) })
		return answer, "", err
	}
}

// removeParticipant revokes the tokens of a participant who has left too. It still returns NotFound for such a
// participant, as LiveKit's server does.
func (r *Room) removeParticipant(request []byte) (proto.Message, string, error) {
	q := new(livekit.RoomParticipantIdentity)
	if err := proto.Unmarshal(request, q); err != nil {
		return nil, "", err
	}
	before, err := RevokeBefore(q, r.env.AgreedNow())
	if err != nil {
		return nil, "", err
	}
	if r.roster.Get(q.Identity) == nil {
		r.Sessions.removeAbsent(q.Identity, before)
	}
	return onParticipant(func(p *Participant, _ *livekit.RoomParticipantIdentity) (proto.Message, error) {
		p.expel(before)
		return new(livekit.RemoveParticipantResponse), nil
	})(r, request)
}

// RevokeBefore returns the revoke_token_ts of a request, or the zero time if it is not set.
func RevokeBefore(q *livekit.RoomParticipantIdentity, now time.Time) (time.Time, error) {
	switch {
	case q.RevokeTokenTs == 0:
		return time.Time{}, nil
	case q.RevokeTokenTs < 0 || q.RevokeTokenTs > now.Add(auth.MaxLifetime).Unix():
		return time.Time{}, status.Errorf(codes.InvalidArgument, "revoke_token_ts must be a Unix time in seconds, got %d", q.RevokeTokenTs)
	}
	return time.Unix(q.RevokeTokenTs, 0), nil
}

var errRemoteUnmute = status.Error(codes.FailedPrecondition, "remote unmute is not enabled: set room.remote_unmute in the node's configuration")

// muteTrack mutes or unmutes a track. Unless remote unmute is enabled, it refuses to unmute a muted microphone or
// camera.
func (p *Participant) muteTrack(m *livekit.MuteRoomTrackRequest) (proto.Message, error) {
	i := slices.IndexFunc(p.member().Info.Tracks, func(t *livekit.TrackInfo) bool { return t.Sid == m.TrackSid })
	if i < 0 {
		return nil, status.Errorf(codes.NotFound, "track does not exist: %q of %q", m.TrackSid, p.identity)
	}
	if !m.Muted && p.member().Info.Tracks[i].Muted && !p.room.env.RemoteUnmute() {
		return nil, errRemoteUnmute
	}
	p.publisher.MuteRemotely(m.TrackSid, m.Muted)
	return &livekit.MuteRoomTrackResponse{Track: p.member().Info.Tracks[i]}, nil
}

// update applies an UpdateParticipant request. Empty fields are left unchanged.
func (p *Participant) update(u *livekit.UpdateParticipantRequest) (proto.Message, error) {
	if err := p.describe(u.Name, u.Metadata, u.Attributes); err != nil {
		return nil, err
	}
	changes := changelog.Described(u.Name, u.Metadata, u.Attributes)
	if u.Permission != nil {
		p.info.Permission = changedPermission(p.info.Permission, u.Permission)
		p.applyPermission()
		changes = append(changes, &roompb.Change{Field: roompb.Change_PERMISSION})
	}
	p.Record(changes...)
	p.refreshToken()
	return p.member().Info, nil
}

// changedPermission returns the permissions after an update. The recorder and agent flags describe what a participant is,
// so only a token can set them. A host could otherwise switch off the recording indicator.
//
//nolint:staticcheck // the flags are deprecated, but clients read them
func changedPermission(old, requested *livekit.ParticipantPermission) *livekit.ParticipantPermission {
	out := proto.CloneOf(requested)
	out.Recorder, out.Agent = old.GetRecorder(), old.GetAgent()
	return out
}

func (p *Participant) updateSubscriptions(u *livekit.UpdateSubscriptionsRequest) (proto.Message, error) {
	choice := &livekit.UpdateSubscription{TrackSids: u.TrackSids, Subscribe: u.Subscribe, ParticipantTracks: u.ParticipantTracks}
	p.subscriber.Choose(choice)
	p.subscriber.Update()
	p.Record(subscriptionChanges(choice, false)...)
	return new(livekit.UpdateSubscriptionsResponse), nil
}

// moveToRoom sends the client a token for the destination room and tells it to reconnect. Clients always reconnect with
// their latest token.
func (p *Participant) moveToRoom(m *livekit.MoveParticipantRequest) (proto.Message, error) {
	if !p.room.env.Allows(p.claims.Key, m.DestinationRoom) {
		return nil, status.Errorf(codes.PermissionDenied, "room %q is outside the scope of the API key that issued the token of %q", m.DestinationRoom, p.identity)
	}
	p.move(p.tokenFor(m.DestinationRoom))
	return new(livekit.MoveParticipantResponse), nil
}

// tokenFor returns a token that takes the participant's current state to another room.
func (p *Participant) tokenFor(room string) string {
	c := p.Current()
	c.Session, c.Job, c.RoomConfig, c.RoomPreset = nil, nil, nil, ""
	c.Video, c.Moved, c.Muted = c.Video.MovedTo(room), true, media.MissedMutes(p.history)
	if regions := p.room.regions(); len(regions) > 0 {
		c.LimitRegions(strings.Join(regions, ","))
	}
	return p.room.env.Token(c)
}

// move ends the session. Its tombstone keeps the token for a client that does not receive it now.
func (p *Participant) move(token string) {
	p.moveToken = token
	p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
	p.room.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT)
}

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

// performRPC calls an RPC method on a participant's client. It waits for the response outside the room's loop.
func (r *Room) performRPC(ctx context.Context, request []byte) (*meshpb.RoomAnswer, error) {
	q := new(livekit.PerformRpcRequest)
	if err := proto.Unmarshal(request, q); err != nil {
		return nil, err
	}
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
		node   string
		err    error
		forget func()
	)
	closed := r.call(func() {
		switch m := r.roster.Get(q.DestinationIdentity); {
		case m == nil:
			err = r.participantNotFound(q.DestinationIdentity)
		case m.Node != r.env.Self():
			node = m.Node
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
	if closed != nil || err != nil || node != "" {
		return &meshpb.RoomAnswer{Node: node, Absent: closed != nil}, err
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
			b, err := proto.Marshal(&livekit.PerformRpcResponse{Payload: a.GetPayload()})
			return &meshpb.RoomAnswer{Answer: b}, err
		case <-unconfirmed:
			r.post(forget)
			return nil, rpcError(&livekit.RpcError{Code: 1501, Message: "Connection timeout"})
		case <-ctx.Done():
			r.post(forget)
			return nil, rpcError(&livekit.RpcError{Code: 1502, Message: "Response timeout"})
		}
	}
}
