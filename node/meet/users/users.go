// Package users keeps the name and address of each user who has signed in, so that others can name and find them.
package users

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/names"
	"maille/node/meet/signin"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

var kind = store.Kind{
	Name: "users", Prefix: "meet/user/", MaxEntries: 600_000, MaxBytes: 96 << 20, Life: store.Forever,
	Advice: "lower meetings.expiry_days",
}

const (
	// renewInterval is how often an unchanged user is written again, which postpones the expiry.
	renewInterval = 30 * 24 * time.Hour
	// commitTimeout is how long a page waits for that write.
	commitTimeout = time.Second
)

// Row is a user with their ID.
type Row = store.Row[*meetpb.User]

// Registry is safe for concurrent use. It only commits, because an erasure does not reach provisional writes.
type Registry struct {
	table *store.Table[*meetpb.User]
	life  time.Duration

	mu       sync.Mutex              // guards deferred
	deferred map[string]*signin.User // by ID; see Defer
}

// Open declares the table. A user who does not sign in is kept for at least life.
func Open(s *store.Store, life time.Duration) *Registry {
	return &Registry{table: store.NewTable(s, kind, func(u *meetpb.User) []string {
		return []string{names.LowerASCII(u.Email)}
	}), life: life + renewInterval, deferred: make(map[string]*signin.User)}
}

// Note stores a user, unless a later sign-in has. It needs a quorum.
func (r *Registry) Note(ctx context.Context, u *signin.User) error {
	stored := r.Get(u.ID)
	next := &meetpb.User{Name: u.Name, Email: u.Address, EmailTrusted: u.Email != "", MayCreate: u.MayCreate, Colleague: u.Colleague, SignedInS: stored.GetSignedInS()}
	if age := u.SignedIn.Sub(time.Unix(next.SignedInS, 0)); stored != nil && (age < 0 || age < renewInterval && proto.Equal(next, stored)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	next.SignedInS = u.SignedIn.Unix()
	return r.table.CommitFor(ctx, u.ID, next, r.life)
}

// Get returns a user, or nil.
func (r *Registry) Get(id string) *meetpb.User {
	u, ok := r.table.Get(id)
	if ok {
		u.Name = names.WithoutAddress(u.Name) // v1.4.0 and earlier put addresses there
	}
	return u
}

// Erase deletes a user, also from the disks. It needs a quorum.
func (r *Registry) Erase(ctx context.Context, id string) error { return r.table.CommitErase(ctx, id) }

// WithAddress returns the accounts that claim an address, in any case.
func (r *Registry) WithAddress(address string) []Row {
	if address = strings.TrimSpace(address); address == "" {
		return nil
	}
	return r.table.Find(names.LowerASCII(address))
}

// Holder returns the ID of the user whom a trusted address names, or "". Of an account that was recreated, it returns the
// newer one.
func (r *Registry) Holder(address string) string {
	var best Row
	for _, row := range r.WithAddress(address) {
		if row.Value.EmailTrusted && (best.ID == "" || row.Value.SignedInS > best.Value.SignedInS) {
			best = row
		}
	}
	return best.ID
}

// Search returns the users with an address or ID, or else those whose name and address match a query.
func (r *Registry) Search(text string) []Row {
	if u := r.Get(text); u != nil {
		return []Row{{ID: text, Value: u}}
	}
	if strings.Index(text, "@") > 0 { // martin@example.org must not find a.martin@example.org
		return r.WithAddress(text)
	}
	q := names.NewQuery(text)
	return slices.DeleteFunc(r.table.List(""), func(row Row) bool {
		return !q.Matches(row.Value.Name + " " + row.Value.Email)
	})
}
