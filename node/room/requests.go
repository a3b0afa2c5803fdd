package room

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/limits/rejection"
	"maille/node/limits/sizelimit"
	"maille/node/room/changelog"
	"maille/node/room/media"
	"maille/node/signal"
	"maille/node/util/pause"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Rate limits for one client's SDP, in bytes. An offer with 30 video tracks is 128 kB and takes 2 ms of CPU time (see
// BenchmarkAnswer in package rtc). A client that exceeds the limit has its requests delayed.
const (
	describeRate  = 128 << 10 // bytes per second
	describeBurst = 1 << 20
	minSDPCost    = 8 << 10 // minimum charge for one SDP
)

// maxWaiting is the number of queued peer connection calls at which a client's requests are delayed. Joining takes a
// few calls per track.
const maxWaiting = 64

// pace blocks until the rate limit allows the client's SDP. It returns false if the socket has closed.
func (p *Participant) pace(ctx context.Context, sdp string) bool {
	n := min(max(len(sdp), minSDPCost), describeBurst)
	delay := p.sdpLimiter.Reserve(n, p.room.env.Now())
	if delay == 0 {
		return true
	}
	p.room.env.Refuse(rejection.Backlog)
	if !pause.For(ctx, delay) {
		p.sdpLimiter.Cancel(n) // the session can resume on another socket
		return false
	}
	return true
}

// handle processes one request. It blocks while too many calls are queued, which applies backpressure to the socket.
func (p *Participant) handle(ctx context.Context, c signal.Conn, req *livekit.SignalRequest) (done bool) {
	r := p.room
	if !complete(req) {
		r.env.Refuse(rejection.Message)
		return false
	}
	if p.work.Below(maxWaiting) {
		r.env.Refuse(rejection.Backlog)
	}
	switch m := req.Message.(type) {
	case *livekit.SignalRequest_Ping, *livekit.SignalRequest_PingReq: // see signal.AskForPing
		p.post(func() { p.silence.Signalled(r.env.Now()) })
	case *livekit.SignalRequest_Offer:
		if p.pace(ctx, m.Offer.GetSdp()) { // if the socket has closed, the next read returns the error
			p.Do(func() { p.handleOffer(m.Offer, c) })
		}
	case *livekit.SignalRequest_Answer:
		if p.pace(ctx, m.Answer.GetSdp()) {
			p.Do(func() {
				if err := p.sub.SetAnswer(m.Answer.GetSdp(), m.Answer.GetId()); err != nil {
					p.negotiationFailed(err)
				}
			})
		}
	case *livekit.SignalRequest_Trickle:
		peer := p.pub
		if m.Trickle.GetTarget() == livekit.SignalTarget_SUBSCRIBER {
			peer = p.sub
		}
		p.Do(func() {
			if err := peer.AddCandidate(m.Trickle.GetCandidateInit()); err != nil {
				r.log.Debug("ICE candidate rejected", "identity", p.identity, "err", err)
				p.post(func() { p.Answer(m.Trickle, livekit.RequestResponse_INVALID_REQUEST, "the ICE candidate was rejected") })
			}
		})
	case *livekit.SignalRequest_Leave:
		_ = r.call(func() { r.remove(p, livekit.DisconnectReason_CLIENT_INITIATED, livekit.LeaveRequest_DISCONNECT) })
		return true
	default:
		if r.call(func() { _ = r.faults.guard(p, func() { p.request(req) }) }) != nil {
			return true
		}
	}
	return false
}

// complete reports whether a request's message field is set. This is always true for requests decoded from the wire.
func complete(req *livekit.SignalRequest) bool {
	m := req.ProtoReflect()
	field := m.WhichOneof(m.Descriptor().Oneofs().ByName("message"))
	return field != nil && (field.Message() == nil || m.Get(field).Message().IsValid())
}

// request handles a request on the room's loop.
func (p *Participant) request(req *livekit.SignalRequest) {
	if p.ended() {
		return
	}
	p.token.unchecked = true
	switch m := req.Message.(type) {
	case *livekit.SignalRequest_AddTrack:
		p.publisher.Add(m.AddTrack)
	case *livekit.SignalRequest_Mute:
		if !p.publisher.Mute(m.Mute.GetSid(), m.Mute.GetMuted()) {
			p.Answer(m.Mute, livekit.RequestResponse_NOT_FOUND, "no such track to mute")
		}
	case *livekit.SignalRequest_Subscription:
		p.subscribe(m.Subscription)
	case *livekit.SignalRequest_TrackSetting:
		p.subscriber.Set(m.TrackSetting)
	case *livekit.SignalRequest_SubscriptionPermission:
		p.publisher.Permit(m.SubscriptionPermission)
	case *livekit.SignalRequest_SyncState:
		p.handleSyncState(m.SyncState)
	case *livekit.SignalRequest_UpdateMetadata:
		p.updateMetadata(m.UpdateMetadata)
	case *livekit.SignalRequest_UpdateAudioTrack:
		p.publisher.UpdateAudio(m.UpdateAudioTrack)
	case *livekit.SignalRequest_UpdateVideoTrack:
		p.publisher.UpdateVideo(m.UpdateVideoTrack)
	case *livekit.SignalRequest_PublishDataTrackRequest:
		p.data.PublishTrack(m.PublishDataTrackRequest)
	case *livekit.SignalRequest_UnpublishDataTrackRequest:
		p.data.UnpublishTrack(m.UnpublishDataTrackRequest)
	case *livekit.SignalRequest_UpdateDataSubscription:
		p.data.Choose(m.UpdateDataSubscription)
		p.token.check() // only the token takes the subscription to another node
	case *livekit.SignalRequest_StoreDataBlobRequest:
		p.data.StoreBlob(m.StoreDataBlobRequest)
	case *livekit.SignalRequest_GetDataBlobRequest:
		p.data.GetBlob(m.GetDataBlobRequest)
	case *livekit.SignalRequest_SharedAudio:
		p.shareAudio(m.SharedAudio.GetEnabled())
	case *livekit.SignalRequest_FullRoster:
		p.sendFullRoster()
	case *livekit.SignalRequest_KeyPacket:
		p.data.PublishSignalled(m.KeyPacket.GetPacket())
	case *livekit.SignalRequest_UndecodableVideo:
		p.subscriber.ReportUndecodable(m.UndecodableVideo)
	case *livekit.SignalRequest_Simulate:
		p.simulation.start(m.Simulate)
	}
}

func (p *Participant) updateMetadata(u *livekit.UpdateParticipantMetadata) {
	if !p.info.Permission.CanUpdateMetadata && p.room.transcribed() && onlyDescribesSpeech(u, p.info) {
		u.Name, u.Metadata = "", "" // in the history, they would override a later token's
	} else if !p.info.Permission.CanUpdateMetadata {
		p.Answer(u, livekit.RequestResponse_NOT_ALLOWED, "the token does not grant canUpdateOwnMetadata")
		return
	}
	if err := p.describe(u.Name, u.Metadata, u.Attributes); err != nil {
		p.room.env.Refuse(rejection.Name)
		p.Answer(u, livekit.RequestResponse_LIMIT_EXCEEDED, status.Convert(err).Message())
		return
	}
	changelog.Add(p.history, p.room.env.Now(), changelog.Overriding(p.history, changelog.Described(u.Name, u.Metadata, u.Attributes))...)
	p.Changed()
	p.Answer(u, livekit.RequestResponse_OK, "")
	p.token.refresh()
}

// Every client receives the names and metadata of all participants, so the total must fit in a join response. A
// participant may use up to signal.MaxMetadata, but may exceed shortDescription only if the total for the room stays
// within maxDescriptions. Both constants are in bytes.
const (
	shortDescription = 64 << 10
	maxDescriptions  = 2 << 20
)

// The participants of a room must also fit in the 8 MiB send queue of a joining client and of a link. Once they add up
// to maxRosterSize, only participants of at most minimalDescription are accepted. Both are in bytes and include
// attributes.
const (
	minimalDescription = 1 << 10
	maxRosterSize      = 6 << 20
)

// spaceFor reports whether a participant's name, metadata and attributes fit within the room's limits.
func (r *Room) spaceFor(identity, name, metadata string, attributes map[string]string) bool {
	size := len(name) + len(metadata)
	total := size + sizelimit.AttributesSize(attributes)
	if total <= minimalDescription {
		return true
	}
	all := size
	for _, m := range r.roster.Members() {
		if m.Info.Identity != identity {
			all += len(m.Info.Name) + len(m.Info.Metadata)
			total += len(m.Info.Name) + len(m.Info.Metadata) + sizelimit.AttributesSize(m.Info.Attributes)
		}
	}
	return total <= maxRosterSize && (size <= shortDescription || max(len(name), len(metadata)) <= signal.MaxMetadata && all <= maxDescriptions)
}

func (p *Participant) describe(name, metadata string, changes map[string]string) error {
	return p.room.describe(p.info, name, metadata, changes)
}

// describe updates the name, metadata and attributes. An empty name or metadata is left unchanged, and an empty
// attribute value deletes the attribute. If the result would be too large, it changes nothing and returns an
// InvalidArgument status error.
func (r *Room) describe(info *livekit.ParticipantInfo, name, metadata string, changes map[string]string) error {
	attributes := maps.Clone(info.Attributes)
	if attributes == nil {
		attributes = make(map[string]string)
	}
	maps.Copy(attributes, changes)
	maps.DeleteFunc(attributes, func(_, v string) bool { return v == "" })
	delete(attributes, livekit.NodeAttribute)
	name, metadata = cmp.Or(name, info.Name), cmp.Or(metadata, info.Metadata)
	if err := r.checkUpdate(info, name, metadata, attributes); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	r.setNodeAttribute(attributes)
	info.Name, info.Metadata, info.Attributes = name, metadata, attributes
	return nil
}

// checkUpdate applies the limits to a participant's new name, metadata and attributes. What does not change or grow is
// exempt from the configured limits, because a name from the token may be longer, the participant may have joined under
// higher limits, and clients send back their name and metadata as is.
func (r *Room) checkUpdate(old *livekit.ParticipantInfo, name, metadata string, attributes map[string]string) error {
	limits, size := r.env.Limits(), sizelimit.AttributesSize(attributes)
	if longest := cmp.Or(limits.MaxParticipantNameLength, media.MaxName); int64(len(name)) > int64(longest) && name != old.Name {
		return fmt.Errorf("name length exceeds limits: max length %d", longest)
	}
	if err := limits.CheckMetadata(metadata); err != nil && metadata != old.Metadata {
		return err
	}
	if err := limits.CheckAttributeUpdate(old.Attributes, attributes); err != nil {
		return err
	}
	if size > signal.MaxAttributes || !r.spaceFor(old.Identity, name, metadata, attributes) {
		return errors.New("name, metadata or attributes are too long")
	}
	return nil
}

// Order sends a command about a participant to the node that serves it. It returns false if the room has no such
// participant.
func (r *Room) Order(o *roompb.Order) (found bool) {
	_ = r.call(func() {
		switch m := r.roster.Get(o.Identity); {
		case m == nil:
		case m.Node == r.env.Self():
			r.execute(o)
			found = true
		default:
			found = r.exchange.Order(m.Node, o)
		}
	})
	return found
}

// execute runs a command for a participant who is on this node or may join this node later.
func (r *Room) execute(o *roompb.Order) {
	if o.Protocol != nil {
		r.switchProtocol(o.Identity, livekit.CandidateProtocol(*o.Protocol))
		return
	}
	if o.Remove {
		r.Sessions.revoke(o.Identity, time.Time{})
	}
}
