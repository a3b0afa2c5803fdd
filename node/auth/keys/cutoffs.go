package keys

import (
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/store"
	roompb "maille/proto/room"
)

// A cutoff applies to the tokens that were issued up to a time. It refuses them or, if it has a permission, limits them.
// Its subject is one participant, a room or a scope. When the quota has no space for a subject, the cutoff is merged into
// that of the next wider one, so no token regains a right. A new token is never affected.
//
// Recent cutoffs replace the revocations and limits that exceed their quota. Lasting cutoffs take over when those expire.
// A wide one only applies to tokens older than auth.RecentAge, and so leaves those of the default validity alone. Recent
// cutoffs may use the operators' reserve, so that a full store does not undo a removal.
var (
	recentCutoffsKind = store.Kind{
		Name: "token revocations for whole rooms", Prefix: "cutoff/recent/", MaxEntries: 100_000, MaxBytes: 16 << 20,
		Operator: true,
	}
	lastingCutoffsKind = store.Kind{
		Name: "revocations of long-lived tokens", Prefix: "cutoff/lasting/", MaxEntries: 200_000, MaxBytes: 32 << 20,
	}
)

const (
	// maxRoomCutoffs limits a room's lasting cutoffs for single participants. It is the size of the largest webinar.
	maxRoomCutoffs = 5000
	// Up to these fractions of a scope's capacity, a new cutoff can be for a participant, or for a room. The rest is
	// for the scope's own cutoffs, and keeps `maille status` from warning about a table that cannot overflow.
	participantFill, roomFill = 0.65, 0.75
)

// The prefixes of a cutoff's ID.
const refusing, limiting = "refuse/", "limit/"

type cutoffs struct {
	*store.RoomTable[*roompb.PermissionLimit]
	scopes store.Scopes
	node   string
}

func openCutoffs(cfg RevocationsConfig, kind store.Kind) cutoffs {
	quota := store.RoomQuota{Limit: upTo(maxRoomCutoffs), Reserve: upTo(reservedRoomRevocations)}
	return cutoffs{store.NewRoomTable(cfg.Store, kind, quota, cfg.Scopes, roomOfLimit), cfg.Scopes, cfg.Node}
}

func roomOfLimit(_ string, l *roompb.PermissionLimit) string { return l.GetRoom() }

func effectOf(c *roompb.PermissionLimit) string {
	if c.Permission == nil {
		return refusing
	}
	return limiting
}

// widePrefixes returns what the IDs of the cutoffs for a room and for its scope start with. The writer's name follows, so
// that concurrent writes cannot overwrite each other.
func (t cutoffs) widePrefixes(effect, room string) (ofRoom, ofScope string) {
	return effect + subjectID(room, "") + "/", effect + "scope/" + t.scopes.ScopeOfRoom(room) + "/"
}

// wide returns the cutoffs for all participants of a room.
func (t cutoffs) wide(effect, room string) (out []*roompb.PermissionLimit) {
	ofRoom, ofScope := t.widePrefixes(effect, room)
	for _, row := range append(t.List(ofRoom), t.List(ofScope)...) {
		out = append(out, row.Value)
	}
	return out
}

// widen merges a participant's cutoff into that of its room or scope. life returns how long the result must last.
func (t cutoffs) widen(c *roompb.PermissionLimit, life func(*roompb.PermissionLimit) time.Duration) error {
	ofRoom, ofScope := t.widePrefixes(effectOf(c), c.Room)
	id := ofRoom + t.node
	old, exists := t.Get(id)
	if !exists && t.Fill(c.Room) >= roomFill {
		id = ofScope + t.node
		old, _ = t.Get(id)
	}
	next := &roompb.PermissionLimit{
		Room: c.Room, Permission: c.Permission, Time: max(c.Time, old.GetTime()),
		IssuedUntilMs: max(c.IssuedUntilMs, old.GetIssuedUntilMs()), ExpiresUntilMs: max(c.ExpiresUntilMs, old.GetExpiresUntilMs()),
	}
	if old.GetPermission() != nil {
		next.Permission = auth.LimitedTo(c.Permission, old.Permission)
	}
	return t.PutFor(id, next, life(next))
}

func tokensOf(c *roompb.PermissionLimit) auth.Revocation {
	return auth.Revocation{IssuedUntil: time.UnixMilli(c.IssuedUntilMs), ExpiresUntil: time.UnixMilli(c.ExpiresUntilMs)}
}

// keepLasting stores a participant's lasting cutoff, and reports whether it is for that participant alone. Such a cutoff
// applies to tokens of any age. Its entry does not contain the identity.
func (r *Revocations) keepLasting(c *roompb.PermissionLimit) (own bool) {
	id := effectOf(c) + subjectID(c.Room, c.Identity)
	old, exists := r.lasting.Get(id)
	next := &roompb.PermissionLimit{
		Room: c.Room, Permission: c.Permission, Origin: c.Origin, Time: c.Time,
		IssuedUntilMs: max(c.IssuedUntilMs, old.GetIssuedUntilMs()), ExpiresUntilMs: max(c.ExpiresUntilMs, old.GetExpiresUntilMs()),
	}
	fits := exists || r.lasting.Fill(c.Room) < participantFill && r.lasting.Check(c.Room, id, next) == nil
	if fits && r.lasting.PutFor(id, next, store.Forever) == nil {
		return true
	}
	next.ExpiresUntilMs = 0 // it would cover the later tokens of others
	r.logFailure(c, r.lasting.widen(next, func(*roompb.PermissionLimit) time.Duration { return store.Forever }))
	return false
}

// overflow stores a revocation or a limit for which no table has space under its participant.
func (r *Revocations) overflow(c *roompb.PermissionLimit) {
	now := r.cfg.Now()
	if latest := now.Add(auth.Leeway).UnixMilli(); c.IssuedUntilMs > latest { // it would lock out the new tokens of others
		c = proto.CloneOf(c)
		c.IssuedUntilMs, c.ExpiresUntilMs = latest, min(c.ExpiresUntilMs, now.Add(auth.DefaultTTL).UnixMilli())
	}
	r.cfg.Log.Warn("too many revocations; this one applies to the earlier tokens of other participants too", "room", c.Room, "identity", c.Identity)
	r.logFailure(c, r.recent.widen(c, func(c *roompb.PermissionLimit) time.Duration { return tokensOf(c).End().Sub(now) }))
}

// logFailure reports an error that only occurs when the store as a whole is full.
func (r *Revocations) logFailure(c *roompb.PermissionLimit, err error) {
	if err != nil {
		r.cfg.Log.Error("revocation not stored; an earlier token may work", "room", c.Room, "identity", c.Identity, "err", err)
	}
}

// wideCutoffs returns the cutoffs of a token's room and scope that can apply to it.
func (r *Revocations) wideCutoffs(effect string, t auth.Dated) []*roompb.PermissionLimit {
	list := r.recent.wide(effect, t.Video.Room)
	if t.Old(r.cfg.Now()) {
		list = append(list, r.lasting.wide(effect, t.Video.Room)...)
	}
	return list
}

// cutOff reports whether a cutoff refuses a token.
func (r *Revocations) cutOff(t auth.Dated) bool {
	if own, ok := r.lasting.Get(refusing + subjectID(t.Video.Room, t.Identity)); ok && tokensOf(own).Covers(t) {
		return true
	}
	for _, c := range r.wideCutoffs(refusing, t) {
		if tokensOf(c).Covers(t) {
			return true
		}
	}
	return false
}

// WatchCutoffs calls fn when the tokens that were issued until a time are cut off for all participants of the rooms that
// concerns reports. Those who are connected need new tokens. fn must not block.
func (r *Revocations) WatchCutoffs(fn func(concerns func(room string) bool, until time.Time)) {
	r.recent.Watch(func(id string) {
		if c, ok := r.recent.Get(id); ok {
			fn(func(room string) bool { return r.recent.concerns(id, c, room) }, time.UnixMilli(max(c.IssuedUntilMs, c.Time/1e6)))
		}
	})
}

func (t cutoffs) concerns(id string, c *roompb.PermissionLimit, room string) bool {
	_, ofScope := t.widePrefixes(effectOf(c), room)
	return room == c.Room || strings.HasPrefix(id, ofScope)
}
