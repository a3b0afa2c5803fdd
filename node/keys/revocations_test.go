package keys

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/node/auth"
	"maille/node/guard"
	"maille/node/store/storetest"
	linkpb "maille/proto/link"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func openRevocations(t *testing.T) *Revocations {
	node := storetest.Network(t).Add("paris")
	s := storetest.Open(t, node, t.TempDir())
	node.Start()
	t.Cleanup(func() { _ = s.Close() })
	return NewRevocations(s, new(guard.Counts), slog.New(slog.DiscardHandler))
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
		if len(stored) != 1 || len(now) != 1 || now[0].Version != stored[0].Version || watched != 1 || len(r.All()) != 1 {
			t.Errorf("stored %v, then %v; %d watcher calls", stored, now, watched)
		}
		time.Sleep(time.Hour + auth.Leeway + time.Second)
		if left := r.table.Entries(); len(left) > 0 {
			t.Errorf("after the token has expired: %v", left)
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
