package keys

import (
	"fmt"
	"time"

	"maille/node/auth"
	"maille/node/store"
	roompb "maille/proto/room"
)

// undatedKind has the time at which each token without iat and nbf was first used to join, which proves that it had been
// issued by then. An entry expires with its token.
var undatedKind = store.Kind{Name: "tokens without an issue time", Prefix: "undated/", MaxEntries: 100_000, MaxBytes: 16 << 20}

// undatedID identifies a token by its expiry, which is all that distinguishes the tokens of one participant in time.
func undatedID(c *auth.Claims) string {
	return fmt.Sprintf("%s/%d", subjectID(c.Video.Room, c.Identity), c.Expiry().Unix())
}

// date returns a token with what the cluster knows about its issue time.
func (r *Revocations) date(c *auth.Claims) auth.Dated {
	t := auth.Dated{Claims: c}
	if c.Undated() {
		if first, ok := r.undated.Get(undatedID(c)); ok {
			t.FirstUsed = time.UnixMilli(first.IssuedUntilMs)
		}
	}
	return t
}

// NoteUse must be called with each token that has passed Check at a join. It never blocks.
func (r *Revocations) NoteUse(c *auth.Claims) {
	if !c.Undated() || !r.date(c).FirstUsed.IsZero() {
		return
	}
	now, room := r.cfg.Now(), c.Video.Room
	first := &roompb.PermissionLimit{Room: room, IssuedUntilMs: now.UnixMilli()}
	if v, ok := r.Get(room, c.Identity); ok { // it can be in the future, and this token has passed for a later one
		first.IssuedUntilMs = max(first.IssuedUntilMs, v.IssuedUntilMs+1)
	}
	if id := undatedID(c); r.undated.Fill(room) < roomFill && r.undated.Check(room, id, first) == nil {
		_ = r.undated.PutFor(id, first, c.Expiry().Add(auth.Leeway).Sub(now)) // the token is otherwise judged by its expiry alone
	}
}
