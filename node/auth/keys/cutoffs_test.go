package keys

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/store"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

const year = 365 * 24 * time.Hour

func issue(room, identity string, ttl time.Duration) *auth.Claims {
	now := time.Now().Truncate(time.Second)
	return &auth.Claims{Identity: identity, Video: &auth.Grants{Room: room}, NotBefore: now, Expires: now.Add(ttl)}
}

func (r *Revocations) silence(c *auth.Claims) {
	tokens := auth.Earlier(c, time.Now())
	r.SetLimit(&roompb.PermissionLimit{
		Room: c.Video.Room, Identity: c.Identity, Permission: &livekit.ParticipantPermission{CanSubscribe: true}, Origin: "session",
		IssuedUntilMs: tokens.IssuedUntil.UnixMilli(), ExpiresUntilMs: tokens.ExpiresUntil.UnixMilli(), Time: time.Now().UnixNano(),
	}, true)
}

func (r *Revocations) publishes(c *auth.Claims) bool {
	return r.Check(c) == nil && len(r.Limits(c, "another session")) == 0
}

func shrinkTables(t *testing.T, entries int) {
	for _, kind := range []*store.Kind{&revocationsKind, &limitsKind, &recentCutoffsKind, &lastingCutoffsKind} {
		old := kind.MaxEntries
		kind.MaxEntries = entries
		t.Cleanup(func() { kind.MaxEntries = old })
	}
}

// An application exceeds every quota many times. No earlier token regains a right, every new token works, and the tokens
// of another application are left alone.
func TestEarlierTokensStayRevokedBeyondTheQuotas(t *testing.T) {
	shrinkTables(t, 40)
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			r, random := openRevocations(t), rand.New(rand.NewPCG(seed, 0))
			var ended []*auth.Claims
			others := issue("tenant-1", "ann", year)
			for step := range 200 {
				room, identity := fmt.Sprint("room", random.IntN(1+int(seed)*30)), fmt.Sprint(step)
				long, usual := issue(room, identity, year), issue(room, identity, auth.DefaultTTL)
				time.Sleep(time.Second)
				if inUse := issue(room, identity, time.Minute); random.IntN(2) == 0 {
					r.Revoke(auth.Revoke(inUse, time.Now()))
				} else {
					r.silence(inUse)
				}
				ended = append(ended, long, usual)
				time.Sleep(time.Second)
				bystander := issue(room, "bob", auth.DefaultTTL)
				if !r.publishes(issue(room, identity, year)) || !r.publishes(others) || !r.publishes(bystander) {
					t.Fatalf("seed %d, step %d: a new token, or that of another application, has lost a right", seed, step)
				}
				if step%50 < 49 {
					continue
				}
				for range 4 {
					for _, c := range ended {
						if time.Since(c.Expires) < auth.Leeway && r.publishes(c) {
							t.Fatalf("seed %d, step %d: %s has its rights back with a token of %v", seed, step, c.Identity, time.Since(c.NotBefore))
						}
					}
					time.Sleep(2*time.Hour + 10*time.Second)
				}
			}
		})
	}
}

func TestOneRoomsRevocationsLeaveOtherRoomsAlone(t *testing.T) {
	shrinkTables(t, 200)
	synctest.Test(t, func(t *testing.T) {
		r := openRevocations(t)
		long, usual := issue("standup", "ann", year), issue("standup", "bob", auth.DefaultTTL)
		time.Sleep(time.Second)
		for i := range 150 {
			r.Revoke(auth.Revoke(issue("hog", fmt.Sprint("removed", i), time.Hour), time.Now()))
			r.silence(issue("hog", fmt.Sprint("silenced", i), time.Hour))
		}
		eve := issue("standup", "eve", time.Hour)
		r.Revoke(auth.Revoke(eve, time.Now()))
		if r.publishes(eve) || !r.publishes(usual) || !r.publishes(long) {
			t.Errorf("eve, bob and ann can publish: %t, %t, %t", r.publishes(eve), r.publishes(usual), r.publishes(long))
		}
	})
}
