package keys

import (
	"slices"

	"maille/node/auth"
	"maille/node/store"
	roompb "maille/proto/room"
)

// limitsKind has one entry per room and identity, each with its own lifetime. It has the quota of revocationsKind.
var limitsKind = store.Kind{Name: "withdrawn permissions", Prefix: "withdrawn/", MaxEntries: auth.MaxRevocations, MaxBytes: 32 << 20}

// ownLimit returns the limit that is stored for one participant, or nil. It is more recent than any wide cutoff that was
// written for that participant.
func (r *Revocations) ownLimit(room, identity string) *roompb.PermissionLimit {
	id := subjectID(room, identity)
	limit, ok := r.limits.Get(id)
	if !ok {
		limit, _ = r.lasting.Get(limiting + id)
	}
	return limit
}

// Limits returns the limits on a token that enters a room. origin is that of the session which it continues.
func (r *Revocations) Limits(c *auth.Claims, origin string) []*roompb.PermissionLimit {
	t := r.date(c)
	if own := r.ownLimit(c.Video.Room, c.Identity); own != nil {
		if own.Origin == origin || tokensOf(own).Covers(t) {
			return []*roompb.PermissionLimit{own}
		}
		return nil
	}
	return slices.DeleteFunc(r.wideCutoffs(limiting, t), func(l *roompb.PermissionLimit) bool {
		refreshedBefore := c.Session != nil && c.NotBefore.UnixNano() <= l.Time // a wide cutoff has no origin
		return !refreshedBefore && !tokensOf(l).Covers(t)
	})
}

// SetLimit stores the permission that a participant has received, on all nodes. Unless that withdraws something, it only
// replaces an earlier limit. It never blocks.
func (r *Revocations) SetLimit(limit *roompb.PermissionLimit, withdraws bool) {
	id, last := subjectID(limit.Room, limit.Identity), r.ownLimit(limit.Room, limit.Identity)
	if last == nil && !withdraws {
		return
	}
	limit.IssuedUntilMs = max(limit.IssuedUntilMs, last.GetIssuedUntilMs())
	limit.ExpiresUntilMs = max(limit.ExpiresUntilMs, last.GetExpiresUntilMs())
	var err error
	if _, exists := r.limits.Get(id); !exists {
		err = r.limits.Check(limit.Room, id, limit)
	}
	if err == nil {
		err = r.limits.PutFor(id, limit, tokensOf(limit).End().Sub(r.cfg.Now()))
	}
	if own := r.keepLasting(limit); err != nil && !own {
		r.overflow(limit)
	}
}
