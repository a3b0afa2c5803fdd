package room

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/room/changelog"
	"maille/node/room/liveness"
	"maille/node/room/quirks"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

type participantRequest interface {
	proto.Message
	GetIdentity() string
}

// onParticipant runs a method that needs the node that serves the participant.
func onParticipant[Request participantRequest, Response any](
	ctx context.Context, a *API, q Request, method func(*Participant, Request) (Response, error),
) (Response, error) {
	return onLoop(ctx, a, func() (Response, error) { return withParticipant(a, q, method) })
}

// withParticipant is onParticipant for a caller that is on the loop. Callers and forwarded participants have no
// Participant, and handle the request themselves.
func withParticipant[Request participantRequest, Response any](
	a *API, q Request, method func(*Participant, Request) (Response, error),
) (response Response, err error) {
	r, identity := a.room, q.GetIdentity()
	m, p, f := r.roster.Get(identity), r.local[identity], r.forwarded[identity]
	switch {
	case m == nil && p != nil && p.takeover != nil:
		return response, errMigrating(identity)
	case m == nil:
		return response, r.participantNotFound(identity)
	case m.Node != r.env.Self():
		return response, &ElsewhereError{m.Node}
	case f != nil:
		a.written = &write{room: cmp.Or(f.from.source, r)}
		answer, err := f.handleRequest(q)
		response, _ = answer.(Response)
		return response, err
	case p == nil || p.session.State >= liveness.Moving:
		return response, errMigrating(identity)
	}
	a.written = p.newWrite()
	err = errPanic // until method returns
	_ = r.faults.guard(p, func() { response, err = method(p, q) })
	return response, err
}

// RemoveParticipant also revokes the tokens of a participant who has left. It still returns NotFound for such a
// participant, as LiveKit's server does.
func (a *API) RemoveParticipant(
	ctx context.Context, q *livekit.RoomParticipantIdentity,
) (*livekit.RemoveParticipantResponse, error) {
	return onLoop(ctx, a, func() (*livekit.RemoveParticipantResponse, error) {
		before, err := RevokeBefore(q, a.room.env.AgreedNow())
		if err != nil {
			return nil, err
		}
		if a.room.roster.Get(q.Identity) == nil {
			a.room.Sessions.removeAbsent(q.Identity, before)
		}
		expel := func(p *Participant, _ *livekit.RoomParticipantIdentity) (*livekit.RemoveParticipantResponse, error) {
			p.expel(before)
			return new(livekit.RemoveParticipantResponse), nil
		}
		return withParticipant(a, q, expel)
	})
}

// RevokeBefore returns the revoke_token_ts of a request, or the zero time if it is not set.
func RevokeBefore(q *livekit.RoomParticipantIdentity, now time.Time) (time.Time, error) {
	switch {
	case q.RevokeTokenTs == 0:
		return time.Time{}, nil
	case q.RevokeTokenTs < 0 || q.RevokeTokenTs > now.Add(auth.MaxLifetime).Unix():
		return time.Time{}, status.Errorf(codes.InvalidArgument,
			"revoke_token_ts must be a Unix time in seconds, got %d", q.RevokeTokenTs)
	}
	return time.Unix(q.RevokeTokenTs, 0), nil
}

var errRemoteUnmute = status.Error(codes.FailedPrecondition,
	"remote unmute is not enabled: set room.remote_unmute in the node's configuration")

// MutePublishedTrack mutes a track, or unmutes it if remote unmute is enabled.
func (a *API) MutePublishedTrack(
	ctx context.Context, m *livekit.MuteRoomTrackRequest,
) (*livekit.MuteRoomTrackResponse, error) {
	return onParticipant(ctx, a, m, (*Participant).muteTrack)
}

func (p *Participant) muteTrack(m *livekit.MuteRoomTrackRequest) (*livekit.MuteRoomTrackResponse, error) {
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

// UpdateParticipant leaves empty fields unchanged.
func (a *API) UpdateParticipant(
	ctx context.Context, u *livekit.UpdateParticipantRequest,
) (*livekit.ParticipantInfo, error) {
	return onParticipant(ctx, a, u, (*Participant).update)
}

func (p *Participant) update(u *livekit.UpdateParticipantRequest) (*livekit.ParticipantInfo, error) {
	if err := p.describe(u.Name, u.Metadata, u.Attributes); err != nil {
		return nil, err
	}
	changes, old := changelog.Described(u.Name, u.Metadata, u.Attributes), p.info.Permission
	if u.Permission != nil {
		p.info.Permission = changedPermission(old, u.Permission)
		p.applyPermission()
		changes = append(changes, &roompb.Change{Field: roompb.Change_PERMISSION})
	}
	p.Record(changes...)
	if u.Permission != nil {
		p.limitEarlierTokens(old)
	}
	p.token.refresh()
	return p.member().Info, nil
}

// UpdateSubscriptions subscribes or unsubscribes on behalf of a participant.
func (a *API) UpdateSubscriptions(
	ctx context.Context, u *livekit.UpdateSubscriptionsRequest,
) (*livekit.UpdateSubscriptionsResponse, error) {
	return onParticipant(ctx, a, u, (*Participant).updateSubscriptions)
}

func (p *Participant) updateSubscriptions(
	u *livekit.UpdateSubscriptionsRequest,
) (*livekit.UpdateSubscriptionsResponse, error) {
	choice := &livekit.UpdateSubscription{
		TrackSids: u.TrackSids, Subscribe: u.Subscribe, ParticipantTracks: u.ParticipantTracks,
	}
	p.subscriber.Choose(choice)
	p.subscriber.Update()
	p.Record(subscriptionChanges(choice, false)...)
	return new(livekit.UpdateSubscriptionsResponse), nil
}

// MoveParticipant sends the client a token for the destination room and tells it to reconnect. Clients always
// reconnect with their latest token.
func (a *API) MoveParticipant(
	ctx context.Context, m *livekit.MoveParticipantRequest,
) (*livekit.MoveParticipantResponse, error) {
	return onParticipant(ctx, a, m, (*Participant).moveToRoom)
}

func (p *Participant) moveToRoom(m *livekit.MoveParticipantRequest) (*livekit.MoveParticipantResponse, error) {
	if !p.room.env.Allows(p.claims.Key, m.DestinationRoom) {
		return nil, status.Errorf(codes.PermissionDenied,
			"room %q is outside the scope of the API key that issued the token of %q", m.DestinationRoom, p.identity)
	}
	if m.StopScreen && !p.quirks.Has(quirks.StopsScreenOnMove) {
		p.publisher.TellScreenEnded()
	}
	p.move(p.token.forRoom(m.DestinationRoom))
	return new(livekit.MoveParticipantResponse), nil
}
