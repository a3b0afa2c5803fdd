package keys

import (
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/limits/rejection"
	"maille/node/store/storetest"
	linkpb "maille/proto/link"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func openRevocations(t *testing.T) *Revocations {
	node := storetest.Network(t).Add("paris")
	s := storetest.Open(t, node, t.TempDir())
	node.Start()
	t.Cleanup(func() { _ = s.Close() })
	return NewRevocations(RevocationsConfig{
		Store: s, Scopes: &config.Config{Scopes: config.Scopes{{Name: "tenant", Rooms: []string{"tenant-*"}}}}, Node: "paris", Now: time.Now,
		ShortLived: func(_, _ string) bool { return false }, Refused: new(rejection.Counts), Log: slog.New(slog.DiscardHandler),
	})
}

func claims(identity string) *auth.Claims {
	return &auth.Claims{Identity: identity, Video: &auth.Grants{Room: "standup"}, Expires: time.Now().Add(time.Hour)}
}

func TestRevocationIsStoredOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRevocations(t)
		watched := 0
		r.Watch(func(*linkpb.Revocation) { watched++ })
		v := encodeRevocation(auth.Revoke(claims("eve"), time.Now()))
		r.Enforce(v) // simulates a RemoveParticipant response that arrives before the store entry
		r.Add(v)
		stored := r.table.Entries()
		r.Add(v)
		r.Add(&linkpb.Revocation{Room: "standup", Identity: "expired", IssuedUntilMs: 1, ExpiresUntilMs: 2})
		r.Add(&linkpb.Revocation{Identity: "no room", ExpiresUntilMs: v.ExpiresUntilMs})
		now := r.table.Entries()
		if len(stored) != 1 || len(now) != 1 || now[0].Version != stored[0].Version || watched != 1 || len(r.merged.All(time.Now())) != 1 {
			t.Errorf("stored %v, then %v; %d watcher calls", stored, now, watched)
		}
		time.Sleep(auth.RecentAge + auth.Leeway + time.Second)
		if left := r.table.Entries(); len(left) > 0 {
			t.Errorf("after tokens of the default validity have expired: %v", left)
		}
	})
}

func TestRevocationAppliesWhenTheTableIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func(n int) { revocationsKind.MaxEntries = n }(revocationsKind.MaxEntries)
		revocationsKind.MaxEntries = 1
		r := openRevocations(t)
		for _, c := range []*auth.Claims{claims("eve"), claims("mallory")} {
			r.Revoke(auth.Revoke(c, time.Now()))
			if r.Check(c) == nil {
				t.Errorf("%s can rejoin", c.Identity)
			}
		}
		if n := len(r.table.Entries()); n != 1 {
			t.Errorf("%d entries in a table for one", n)
		}
	})
}

// Rooms with many removals leave space for the revocations of other rooms.
func TestRevocationQuotaPerRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func(n int) { revocationsKind.MaxEntries = n }(revocationsKind.MaxEntries)
		revocationsKind.MaxEntries = 100
		r := openRevocations(t)
		for _, room := range []struct {
			name            string
			removed, stored int
		}{{"first", 100, 37}, {"second", 100, reservedRoomRevocations}, {"ordinary", 3, 3}} {
			before := r.table.Len()
			for i := range room.removed {
				c := claims(strconv.Itoa(i))
				c.Video.Room = room.name
				if r.Revoke(auth.Revoke(c, time.Now())); r.Check(c) == nil {
					t.Errorf("participant %d can rejoin %s", i, room.name)
				}
			}
			if n := r.table.Len() - before; n != room.stored {
				t.Errorf("%d revocations are stored for %s, want %d", n, room.name, room.stored)
			}
		}
	})
}
