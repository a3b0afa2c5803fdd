package room

import (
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
	auth.KeepSources(out, func(s livekit.TrackSource) bool { return livekit.TrackSource_name[int32(s)] != "" })
	return out
}

// limitEarlierTokens is called when the server API has replaced the permission old, and the history has that change.
func (p *Participant) limitEarlierTokens(old *livekit.ParticipantPermission) {
	if p.join.Amend != nil {
		return
	}
	tokens := auth.Earlier(p.claims, p.room.env.AgreedNow())
	p.room.env.LimitPermission(&roompb.PermissionLimit{
		Room: p.room.name, Identity: p.identity, Permission: p.info.Permission,
		IssuedUntilMs: tokens.IssuedUntil.UnixMilli(), ExpiresUntilMs: tokens.ExpiresUntil.UnixMilli(),
		Origin: p.history.Origin, Time: changelog.Find(p.history, roompb.Change_PERMISSION, "").GetTime(),
	}, !proto.Equal(old, auth.LimitedTo(old, p.info.Permission)))
}

// applyPermissionLimit limits a participant who enters with an earlier token, unless it has inherited the change itself
// or a later one.
func (p *Participant) applyPermissionLimit() {
	if p.join.Amend != nil {
		return
	}
	inherited := max(changelog.Find(p.history, roompb.Change_PERMISSION, "").GetTime(), p.history.Floor)
	for _, limit := range p.room.env.PermissionLimits(p.claims, p.history.Origin) {
		if inherited < limit.Time {
			p.info.Permission = auth.LimitedTo(p.info.Permission, limit.Permission)
			p.claims.Video.SetPermission(p.info.Permission)
		}
	}
}
