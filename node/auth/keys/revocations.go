package keys

import (
	"crypto/sha256"
	"fmt"
	"log/slog"
	"time"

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
	// reservedRoomRevocations is a room's quota once its scope has used half of its capacity. It is enough for an
	// ordinary meeting.
	reservedRoomRevocations = 20
	// maxEntrySize is more than an entry with the longest room name and identity takes, in bytes.
	maxEntrySize = 1 << 10
)

func upTo(entries int) store.Amount {
	return store.Amount{Entries: entries, Bytes: entries * maxEntrySize}
}

// RevocationsConfig configures Revocations.
type RevocationsConfig struct {
	Store  *store.Store
	Scopes store.Scopes
	// Node is the name of this node, and Now returns the time by which it verifies tokens.
	Node string
	Now  func() time.Time
	// ShortLived reports whether all tokens of a participant expire within auth.RecentAge.
	ShortLived func(room, identity string) bool
	// Refused counts the tokens that Check rejects.
	Refused *rejection.Counts
	Log     *slog.Logger
}

// Revocations keeps removed participants from rejoining with their old tokens, on any node. A revocation takes effect
// without a quorum and survives restarts. It is safe for concurrent use.
//
// Entries are immutable, so that concurrent removals of one participant cannot overwrite each other. Each node merges
// them in memory.
type Revocations struct {
	cfg             RevocationsConfig
	table           *store.RoomTable[*linkpb.Revocation]
	limits          *store.RoomTable[*roompb.PermissionLimit] // see permissions.go
	undated         *store.RoomTable[*roompb.PermissionLimit] // see undated.go
	recent, lasting cutoffs
	merged          auth.Revoked
	watchers        []func(*linkpb.Revocation)
}

// NewRevocations loads the stored revocations.
func NewRevocations(cfg RevocationsConfig) *Revocations {
	quota := store.RoomQuota{Limit: upTo(maxRoomRevocations), Reserve: upTo(reservedRoomRevocations)}
	r := &Revocations{
		cfg: cfg, recent: openCutoffs(cfg, recentCutoffsKind), lasting: openCutoffs(cfg, lastingCutoffsKind),
		table:   store.NewRoomTable(cfg.Store, revocationsKind, quota, cfg.Scopes, func(_ string, v *linkpb.Revocation) string { return v.GetRoom() }),
		limits:  store.NewRoomTable(cfg.Store, limitsKind, quota, cfg.Scopes, roomOfLimit),
		undated: store.NewRoomTable(cfg.Store, undatedKind, quota, cfg.Scopes, roomOfLimit),
	}
	for _, u := range cfg.Store.Usage() {
		if u.Prefix == revocationsKind.Prefix {
			r.merged.Limit = 2 * u.MaxEntries // both sides of a partition can fill the table
		}
	}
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

// Add is like Revoke, but takes a revocation in wire form. It ignores revocations that are invalid, expired or already
// stored.
func (r *Revocations) Add(v *linkpb.Revocation) {
	id, now, tokens := revocationID(v), r.cfg.Now(), decodeRevocation(v)
	if _, stored := r.table.Get(id); stored || !tokens.Valid(now) {
		return
	}
	cutoff := &roompb.PermissionLimit{Room: v.Room, Identity: v.Identity, IssuedUntilMs: v.IssuedUntilMs, ExpiresUntilMs: v.ExpiresUntilMs}
	err := r.table.Check(v.Room, id, v)
	if err == nil {
		r.Enforce(v)
		err = r.table.PutFor(id, v, tokens.End().Sub(now))
	}
	own := !r.cfg.ShortLived(v.Room, v.Identity) && r.keepLasting(cutoff)
	if err != nil && !own {
		r.overflow(cutoff)
	}
}

func revocationID(v *linkpb.Revocation) string {
	return fmt.Sprintf("%s/%d/%d", subjectID(v.Room, v.Identity), v.IssuedUntilMs, v.ExpiresUntilMs)
}

func subjectID(room, identity string) string {
	sum := sha256.Sum256([]byte(room + "\x00" + identity))
	return fmt.Sprintf("%x", sum[:16])
}

// CheckQuota returns a ResourceExhausted error if a revocation for a participant would apply to others too.
func (r *Revocations) CheckQuota(room, identity string) error {
	v := encodeRevocation(auth.Revoke(auth.Unseen(room, identity, r.cfg.Now()), r.cfg.Now()))
	return r.table.Check(room, revocationID(v), v)
}

// Enforce applies a revocation on this node without storing it, and reports whether it was new.
func (r *Revocations) Enforce(v *linkpb.Revocation) bool {
	added := r.merged.Add(decodeRevocation(v), r.cfg.Now())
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

// Covers reports whether the token with these claims is revoked by a removal of its own participant.
func (r *Revocations) Covers(c *auth.Claims) bool {
	return c.Video != nil && r.merged.Void(r.date(c), r.cfg.Now())
}

// Check returns an *auth.Error if the token with these claims is revoked, or refused by a cutoff.
func (r *Revocations) Check(c *auth.Claims) error {
	if c.Video == nil || c.Video.Room == "" || c.Identity == "" || !r.Covers(c) && !r.cutOff(r.date(c)) {
		return nil
	}
	r.cfg.Refused.Add(rejection.Token)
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
