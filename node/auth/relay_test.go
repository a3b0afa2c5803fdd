package auth

import (
	"strings"
	"testing"
	"time"
)

func TestRelayCredential(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	keys := map[string]string{"APIa": strings.Repeat("a", 32), "APIb": strings.Repeat("b", 32)}
	clock := func() time.Time { return now }
	v, other := &Verifier{Keys: keys, Now: clock}, &Verifier{Keys: keys, Now: clock}
	long := &Claims{Key: "APIa", Identity: "ann", Expires: now.Add(6 * time.Hour)}
	short := &Claims{Key: "APIb", Identity: "bob", Expires: now.Add(time.Minute), Session: &Session{Sid: "PA_b"}}
	for _, c := range []struct {
		claims *Claims
		valid  time.Duration
	}{{long, 6 * time.Hour}, {short, minRefreshTTL}} {
		username, password := v.RelayCredential(c.claims)
		if strings.Contains(username, c.claims.Identity) {
			t.Errorf("%q reveals the identity", username)
		}
		for late, expired := range map[time.Duration]bool{0: false, c.valid: false, c.valid + time.Second: true} {
			now = now.Add(late)
			if got, gone := other.RelayPassword(username); got != password || gone != expired {
				t.Errorf("%v later: password %q, expired %t; want %q, %t", late, got, gone, password, expired)
			}
			now = now.Add(-late)
		}
		if forged, _ := other.RelayPassword("9" + username); forged == password {
			t.Error("the password does not depend on the expiry")
		}
	}
	if a, _ := v.RelayCredential(long); a == must(v.RelayCredential(short)) {
		t.Error("two participants have one username")
	}
	for _, bad := range []string{"", "1700000000", "1700000000:x:APIc", "soon:x:APIa", ":::"} {
		if got, _ := v.RelayPassword(bad); got != "" {
			t.Errorf("%q has a password", bad)
		}
	}
}

func must(a, _ string) string { return a }

// The TURN server's quota applies to what follows the expiry.
func TestRelayUserSpansSessions(t *testing.T) {
	v := &Verifier{Keys: map[string]string{"APIa": strings.Repeat("a", 32)}, Now: func() time.Time { return time.Unix(1_700_000_000, 0) }}
	user := func(room, identity string, s *Session) string {
		_, rest, _ := strings.Cut(must(v.RelayCredential(&Claims{Key: "APIa", Identity: identity, Video: &Grants{Room: room}, Session: s})), ":")
		return rest
	}
	first := user("standup", "ann", nil)
	for _, sid := range []string{"PA_1", "PA_2"} {
		if got := user("standup", "ann", &Session{Sid: sid}); got != first {
			t.Errorf("session %s is user %q, want %q", sid, got, first)
		}
	}
	for _, other := range [][2]string{{"retro", "ann"}, {"standup", "bob"}, {"standupa", "nn"}} {
		if user(other[0], other[1], nil) == first {
			t.Errorf("%q shares a user with another participant", other)
		}
	}
}
