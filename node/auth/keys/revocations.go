package keys

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/limits/rejection"
	"maille/node/store"
	linkpb "maille/proto/link"
	roompb "maille/proto/room"
)

// The quota of revocationsKind allows about 300 bytes per entry. Each entry has its own lifetime.
var revocationsKind = store.Kind{Name: "token revocations", Prefix: "revoked/", MaxEntries: auth.MaxRevocations, MaxBytes: 32 << 20}

// A meeting's host can remove participants, so each room has a quota of stored revocations.
const (
	// maxRoomRevocations allows every participant of the largest meeting to be removed.
	maxRoomRevocations = 1000
	// reservedRoomRevocations is a room's quota once the table is half full. It is enough for an ordinary meeting.
	reservedRoomRevocations = 20
)

// Revocations keeps removed participants from rejoining with their old tokens, on any node. A revocation takes effect
// without a quorum and survives restarts. It is safe for concurrent use.
//
// Entries are immutable, so that concurrent removals of one participant cannot overwrite each other. Each node merges
// them in memory.
type Revocations struct {
	store    *store.Store
	table    *store.Table[*linkpb.Revocation]
	limits   *store.Table[*roompb.PermissionLimit] // see permissions.go
	merged   auth.Revoked
	overflow auth.Revoked // revocations beyond their room's quota; separate, so that they cannot evict others
	watchers []func(*linkpb.Revocation)
	refused  *rejection.Counts
	log      *slog.Logger
}

// NewRevocations loads the stored revocations. Tokens that Check rejects are counted in refused.
func NewRevocations(s *store.Store, refused *rejection.Counts, log *slog.Logger) *Revocations {
	byRoom := func(v *linkpb.Revocation) []string { return []string{v.Room} }
	r := &Revocations{store: s, table: store.NewTable(s, revocationsKind, byRoom), refused: refused, log: log}
	r.limits = store.NewTable(s, limitsKind, func(l *roompb.PermissionLimit) []string { return []string{l.Room} })
	r.table.Watch(func(id string) {
		if v, ok := r.table.Get(id); ok {
			r.Enforce(v)
		}
	})
	for _, row := range r.table.List("") {
		r.Enforce(row.Value)
	}
	return r
}

// Watch registers fn to be called with each revocation that is new to this node, regardless of which node issued it.
// Call Watch before the node starts. fn must not block, and may be called concurrently.
func (r *Revocations) Watch(fn func(*linkpb.Revocation)) { r.watchers = append(r.watchers, fn) }

// Revoke applies a revocation on all nodes. It never blocks.
func (r *Revocations) Revoke(v auth.Revocation) { r.Add(encodeRevocation(v)) }

// Add is like Revoke, but takes a revocation in wire form, such as one received from a node before v0.3.0. It ignores
// revocations that are invalid, expired or already stored.
func (r *Revocations) Add(v *linkpb.Revocation) {
	if err := r.CheckQuota(v.Room); err != nil {
		if r.overflow.Add(decodeRevocation(v), time.Now()) {
			r.log.Warn("revocation not stored; it applies only on this node, until a restart", "room", v.Room, "identity", v.Identity, "err", err)
			r.notify(v)
		}
		return
	}
	if !r.Enforce(v) {
		// An earlier call to Enforce may have applied this revocation without storing it.
		known, ok := r.Get(v.Room, v.Identity)
		if !ok || known.IssuedUntilMs != v.IssuedUntilMs || known.ExpiresUntilMs != v.ExpiresUntilMs {
			return
		}
	}
	id := fmt.Sprintf("%s/%d/%d", subjectID(v.Room, v.Identity), v.IssuedUntilMs, v.ExpiresUntilMs)
	life := time.Until(time.UnixMilli(v.ExpiresUntilMs).Add(auth.Leeway))
	if _, stored := r.table.Get(id); stored || life <= 0 {
		return
	}
	if err := r.table.PutFor(id, v, life); err != nil {
		r.log.Error("revocation not stored; it applies only on this node, until a restart", "room", v.Room, "identity", v.Identity, "err", err)
	}
}

func subjectID(room, identity string) string {
	sum := sha256.Sum256([]byte(room + "\x00" + identity))
	return fmt.Sprintf("%x", sum[:16])
}

// CheckQuota returns a ResourceExhausted error if no further revocations can be stored for a room.
func (r *Revocations) CheckQuota(room string) error {
	return r.checkRoomQuota(revocationsKind, room, r.table.Count(room))
}

func (r *Revocations) checkRoomQuota(kind store.Kind, room string, stored int) error {
	limit := maxRoomRevocations
	for _, u := range r.store.Usage() {
		if u.Prefix == kind.Prefix && (u.Entries > u.MaxEntries/2 || u.Bytes > u.MaxBytes/2) {
			limit = reservedRoomRevocations
		}
	}
	if stored >= limit {
		return status.Errorf(codes.ResourceExhausted, "room %q has reached its limit of %d %s; retry when their tokens have expired", room, limit, kind.Name)
	}
	return nil
}

// Enforce applies a revocation on this node without storing it, and reports whether it was new.
func (r *Revocations) Enforce(v *linkpb.Revocation) bool {
	added := r.merged.Add(decodeRevocation(v), time.Now())
	if added {
		r.notify(v)
	}
	return added
}

func (r *Revocations) notify(v *linkpb.Revocation) {
	for _, fn := range r.watchers {
		fn(v)
	}
}

// Get returns the revocation that is in effect for a participant.
func (r *Revocations) Get(room, identity string) (*linkpb.Revocation, bool) {
	v, ok := r.merged.Get(room, identity)
	if !ok {
		return nil, false
	}
	return encodeRevocation(v), true
}

// All returns the revocations that are in effect, one per room and identity.
func (r *Revocations) All() (out []*linkpb.Revocation) {
	for _, v := range r.merged.All(time.Now()) {
		out = append(out, encodeRevocation(v))
	}
	return out
}

// Covers reports whether the token with these claims is revoked.
func (r *Revocations) Covers(c *auth.Claims) bool {
	now := time.Now()
	return r.merged.Void(c, now) || r.overflow.Void(c, now)
}

// Check returns an *auth.Error if the token with these claims is revoked.
func (r *Revocations) Check(c *auth.Claims) error {
	if !r.Covers(c) {
		return nil
	}
	r.refused.Add(rejection.Token)
	return &auth.Error{Kind: auth.Withdrawn}
}

// APIVerifier returns the function that verifies tokens for API calls. It rejects revoked tokens, and also tokens that
// are valid only for keeping a participant in a meeting after their API key was revoked.
func (r *Revocations) APIVerifier(v *auth.Verifier) func(token string) (*auth.Claims, error) {
	return func(token string) (*auth.Claims, error) {
		c, err := v.Verify(token)
		switch {
		case err != nil:
			return nil, err
		case c.Staying:
			return nil, &auth.Error{Kind: auth.WithdrawnKey}
		}
		return c, r.Check(c)
	}
}

func encodeRevocation(v auth.Revocation) *linkpb.Revocation {
	return &linkpb.Revocation{Room: v.Room, Identity: v.Identity, IssuedUntilMs: v.IssuedUntil.UnixMilli(), ExpiresUntilMs: v.ExpiresUntil.UnixMilli()}
}

func decodeRevocation(v *linkpb.Revocation) auth.Revocation {
	return auth.Revocation{Room: v.Room, Identity: v.Identity, IssuedUntil: time.UnixMilli(v.IssuedUntilMs), ExpiresUntil: time.UnixMilli(v.ExpiresUntilMs)}
}
