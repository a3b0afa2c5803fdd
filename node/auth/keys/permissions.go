package keys

import (
	"time"

	"maille/node/auth"
	"maille/node/store"
	roompb "maille/proto/room"
)

// limitsKind has one entry per room and identity, each with its own lifetime. It has the quota of revocationsKind.
var limitsKind = store.Kind{Name: "withdrawn permissions", Prefix: "withdrawn/", MaxEntries: auth.MaxRevocations, MaxBytes: 32 << 20}

// Limit returns the limit on the earlier tokens of a participant, or nil.
func (r *Revocations) Limit(room, identity string) *roompb.PermissionLimit {
	if limit, ok := r.limits.Get(subjectID(room, identity)); ok {
		return limit
	}
	return nil
}

// SetLimit replaces a participant's limit on all nodes, until the tokens that it concerns have expired. It never blocks.
func (r *Revocations) SetLimit(limit *roompb.PermissionLimit) {
	var err error
	if r.Limit(limit.Room, limit.Identity) == nil {
		err = r.checkRoomQuota(limitsKind, limit.Room, r.limits.Count(limit.Room))
	}
	if err == nil {
		life := auth.Remaining(time.UnixMilli(limit.ExpiresUntilMs), time.Now())
		err = r.limits.PutFor(subjectID(limit.Room, limit.Identity), limit, life)
	}
	if err != nil {
		r.log.Warn("withdrawn permission not stored; an earlier token restores it", "room", limit.Room, "identity", limit.Identity, "err", err)
	}
}
