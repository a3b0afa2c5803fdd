package auth

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// MaxRevocations is the quota of revocations. It exceeds the number of participants that a cluster removes within a
	// token's lifetime.
	MaxRevocations = 100_000
	// RecentAge is the age up to which a token of the default validity is accepted.
	RecentAge = DefaultTTL + Leeway
)

// lastExpiry stands for all later expiries, which Verify clamps to a time that advances with the clock.
var lastExpiry = time.Date(2090, 1, 1, 0, 0, 0, 0, time.UTC)

// Revocation invalidates the tokens for one identity and room that were issued at or before IssuedUntil. A token
// without an issue time is invalid if it was used by then, or expires at or before ExpiresUntil. Tokens issued later
// remain valid, so a backend can readmit a removed participant.
type Revocation struct {
	Room, Identity string
	IssuedUntil    time.Time
	// ExpiresUntil is the expiry of the revoked token. See also End.
	ExpiresUntil time.Time
}

// Revoke returns the Revocation for a participant who is being removed now. It covers the participant's token c, tokens
// refreshed from c, and earlier tokens. LiveKit's API also revokes tokens issued in the next minute, to allow for clock
// skew. Revoke leaves those valid, because a moderator may readmit the participant immediately, and the issue time of c
// already shows how far ahead the backend's clock is.
func Revoke(c *Claims, now time.Time) Revocation {
	// Truncate to milliseconds, the precision with which nodes exchange revocations.
	now = time.UnixMilli(now.UnixMilli())
	v := Revocation{Identity: c.Identity, IssuedUntil: now, ExpiresUntil: c.Expires}
	if c.Video != nil {
		v.Room = c.Video.Room
	}
	// The clock of the backend that issued c can be ahead of this node's.
	if at := c.issued(); at.After(v.IssuedUntil) {
		v.IssuedUntil = at
	}
	// A token from Refresh can expire later than c.
	if least := now.Add(minRefreshTTL); least.After(v.ExpiresUntil) {
		v.ExpiresUntil = least
	}
	return v
}

// Earlier is like Revoke, but leaves out the tokens that a backend may issue immediately afterwards: those of the current
// second, and those without an issue time that outlast c.
func Earlier(c *Claims, now time.Time) Revocation {
	v := Revoke(c, now.Truncate(time.Second).Add(-time.Millisecond))
	v.ExpiresUntil = c.Expires
	return v
}

// Unseen stands in for the claims of a participant whose token this node has not seen. It assumes the default validity.
func Unseen(room, identity string, now time.Time) *Claims {
	return &Claims{Identity: identity, Video: &Grants{Room: room}, Expires: now.Add(DefaultTTL)}
}

// ForRevoke returns a copy of c with only the claims that Revoke reads. It is small enough to keep after the participant
// has left.
func (c *Claims) ForRevoke() *Claims {
	return &Claims{Identity: c.Identity, Video: &Grants{Room: c.Video.Room}, NotBefore: c.NotBefore, Issued: c.Issued, Expires: c.Expires}
}

// Before returns a copy of v that covers the tokens issued before at, rather than those issued until now. LiveKit's
// server API gives this time in seconds (revoke_token_ts), as tokens do.
func (v Revocation) Before(at time.Time) Revocation {
	v.IssuedUntil = at.Add(-time.Millisecond) // nodes exchange times in milliseconds
	return v.LastingUntil(at)
}

// LastingUntil returns a copy of v that does not expire before at.
func (v Revocation) LastingUntil(at time.Time) Revocation {
	v.ExpiresUntil = later(v.ExpiresUntil, at)
	return v
}

// issued returns the later of the iat and nbf claims, or the zero time if the token has
// neither. Several SDKs write an nbf of 0, which counts as absent.
func (c *Claims) issued() time.Time {
	at := c.NotBefore
	if c.Issued.After(at) {
		at = c.Issued
	}
	if at.Unix() <= 0 {
		return time.Time{}
	}
	return at
}

// Undated reports whether the token has no issue time.
func (c *Claims) Undated() bool { return c.issued().IsZero() }

// Expiry is like Expires, but is the same each time that the token is verified.
func (c *Claims) Expiry() time.Time {
	if c.Expires.After(lastExpiry) {
		return lastExpiry
	}
	return c.Expires
}

// Dated is a token with the time of its first use, which is zero unless the token is Undated and has been used.
type Dated struct {
	*Claims
	FirstUsed time.Time
}

// issuedBy returns a time at which the token existed, or the zero time.
func (t Dated) issuedBy() time.Time { return later(t.issued(), t.FirstUsed) }

// Old reports whether the token is known to be older than RecentAge.
func (t Dated) Old(now time.Time) bool {
	return !t.issuedBy().IsZero() && now.Sub(t.issuedBy()) > RecentAge
}

// End returns the time after which each token that v covers has expired or is Old.
func (v Revocation) End() time.Time {
	return later(v.ExpiresUntil, v.IssuedUntil.Add(RecentAge)).Add(Leeway)
}

func (v Revocation) expired(now time.Time) bool { return now.After(v.End()) }

// Covers reports whether v invalidates t, which must be for the same room and identity.
func (v Revocation) Covers(t Dated) bool {
	if at := t.issuedBy(); !at.IsZero() && !at.After(v.IssuedUntil) {
		return true
	}
	return t.Undated() && !t.Expiry().After(v.ExpiresUntil)
}

type subject struct{ room, identity string }

// Revoked is a set of revocations. The zero value is an empty set. It is safe for concurrent use.
type Revoked struct {
	// Limit is the size at which the revocation that expires first is evicted. 0 means MaxRevocations.
	Limit int

	mu  sync.Mutex // guards set
	set map[subject]Revocation
}

// Valid is false for a revocation that has expired, has no room or identity, or would outlast any token.
func (v Revocation) Valid(now time.Time) bool {
	return v.Room != "" && v.Identity != "" && !v.expired(now) &&
		!v.ExpiresUntil.After(now.Add(MaxLifetime+Leeway)) && !v.IssuedUntil.After(now.Add(MaxLifetime))
}

// Add adds a revocation if it is Valid, and reports whether the set changed.
func (r *Revoked) Add(v Revocation, now time.Time) bool {
	if !v.Valid(now) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.set == nil {
		r.set = make(map[subject]Revocation)
	}
	key := subject{v.Room, v.Identity}
	old, known := r.set[key]
	if known {
		v.IssuedUntil = later(v.IssuedUntil, old.IssuedUntil)
		v.ExpiresUntil = later(v.ExpiresUntil, old.ExpiresUntil)
		if v.IssuedUntil.Equal(old.IssuedUntil) && v.ExpiresUntil.Equal(old.ExpiresUntil) {
			return false
		}
	} else if len(r.set) >= cmp.Or(r.Limit, MaxRevocations) {
		r.makeSpace(now)
	}
	r.set[key] = v
	return true
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// makeSpace removes expired revocations or, if there are none, the one that expires first. The caller holds mu.
func (r *Revoked) makeSpace(now time.Time) {
	maps.DeleteFunc(r.set, func(_ subject, v Revocation) bool { return v.expired(now) })
	if len(r.set) < cmp.Or(r.Limit, MaxRevocations) {
		return
	}
	first := slices.MinFunc(slices.Collect(maps.Values(r.set)), func(a, b Revocation) int {
		return a.ExpiresUntil.Compare(b.ExpiresUntil)
	})
	delete(r.set, subject{first.Room, first.Identity})
}

func (r *Revoked) Void(c Dated, now time.Time) bool {
	if c.Video == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	v, ok := r.set[subject{c.Video.Room, c.Identity}]
	return ok && !v.expired(now) && v.Covers(c)
}

func (r *Revoked) Get(room, identity string) (v Revocation, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v, ok = r.set[subject{room, identity}]
	return v, ok
}

// All returns the unexpired revocations in sorted order, and deletes the expired ones.
func (r *Revoked) All(now time.Time) []Revocation {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.set, func(_ subject, v Revocation) bool { return v.expired(now) })
	return slices.SortedFunc(maps.Values(r.set), func(a, b Revocation) int {
		return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Identity, b.Identity))
	})
}
