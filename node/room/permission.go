package room

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/room/changelog"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A participant must not regain a withdrawn permission by joining again with an earlier token. LiveKit's server can
// revoke such tokens, but that would lock out a client that has missed its refreshed token. They are limited instead.
//
// The meeting service needs none of this, because it decides the permissions at each join (see signal.Join.Amend).

// changedPermission returns the permissions after an update. The recorder and agent flags describe what a participant
// is, so only a token can set them. A host could otherwise switch off the recording indicator. Unknown fields and
// sources are dropped, because every client and node receives the result.
//
//nolint:staticcheck // the flags are deprecated, but clients read them
func changedPermission(old, requested *livekit.ParticipantPermission) *livekit.ParticipantPermission {
	out := proto.CloneOf(requested)
	out.ProtoReflect().SetUnknown(nil)
	out.Recorder, out.Agent = old.GetRecorder(), old.GetAgent()
	keepSources(out, func(s livekit.TrackSource) bool { return livekit.TrackSource_name[int32(s)] != "" })
	return out
}

// keepSources filters a permission's sources, and removes duplicates. If none is left, the permission allows no track,
// because an empty list would allow all.
func keepSources(p *livekit.ParticipantPermission, keep func(livekit.TrackSource) bool) {
	all := p.CanPublishSources
	p.CanPublishSources = nil
	for _, s := range all {
		if keep(s) && !slices.Contains(p.CanPublishSources, s) {
			p.CanPublishSources = append(p.CanPublishSources, s)
		}
	}
	p.CanPublish = p.CanPublish && (len(p.CanPublishSources) > 0 || len(all) == 0)
}

// limitedTo returns what both permissions allow.
func limitedTo(p, limit *livekit.ParticipantPermission) *livekit.ParticipantPermission {
	out := proto.CloneOf(p)
	out.CanSubscribe = p.CanSubscribe && limit.GetCanSubscribe()
	out.CanPublish = p.CanPublish && limit.GetCanPublish()
	out.CanPublishData = p.CanPublishData && limit.GetCanPublishData()
	out.CanUpdateMetadata = p.CanUpdateMetadata && limit.GetCanUpdateMetadata()
	out.CanSubscribeMetrics = p.CanSubscribeMetrics && limit.GetCanSubscribeMetrics()
	out.CanManageAgentSession = p.CanManageAgentSession && limit.GetCanManageAgentSession()
	out.Hidden = p.Hidden && limit.GetHidden()
	switch allowed := limit.GetCanPublishSources(); {
	case len(allowed) == 0:
	case len(p.CanPublishSources) == 0:
		out.CanPublishSources = slices.Clone(allowed)
	default:
		keepSources(out, func(s livekit.TrackSource) bool { return slices.Contains(allowed, s) })
	}
	return out
}

// limitEarlierTokens is called when the server API has replaced the permission old, and the history has that change.
func (p *Participant) limitEarlierTokens(old *livekit.ParticipantPermission) {
	env := p.room.env
	last := env.PermissionLimit(p.room.name, p.identity)
	if p.join.Amend != nil || last == nil && proto.Equal(old, limitedTo(old, p.info.Permission)) {
		return
	}
	tokens := auth.Earlier(p.claims, env.AgreedNow())
	env.LimitPermission(&roompb.PermissionLimit{
		Room: p.room.name, Identity: p.identity, Permission: p.info.Permission,
		IssuedUntilMs:  max(tokens.IssuedUntil.UnixMilli(), last.GetIssuedUntilMs()),
		ExpiresUntilMs: max(tokens.ExpiresUntil.UnixMilli(), last.GetExpiresUntilMs()),
		Origin:         p.history.Origin, Time: changelog.Find(p.history, roompb.Change_PERMISSION, "").GetTime(),
	})
}

// applyPermissionLimit limits a participant who enters with an earlier token, unless it has inherited the change itself
// or a later one.
func (p *Participant) applyPermissionLimit() {
	limit := p.room.env.PermissionLimit(p.room.name, p.identity)
	if limit == nil || p.join.Amend != nil {
		return
	}
	tokens := auth.Revocation{IssuedUntil: time.UnixMilli(limit.IssuedUntilMs), ExpiresUntil: time.UnixMilli(limit.ExpiresUntilMs)}
	inherited := max(changelog.Find(p.history, roompb.Change_PERMISSION, "").GetTime(), p.history.Floor)
	if inherited < limit.Time && (p.history.Origin == limit.Origin || tokens.Covers(p.claims)) {
		p.info.Permission = limitedTo(p.info.Permission, limit.Permission)
		p.claims.Video.SetPermission(p.info.Permission)
	}
}
