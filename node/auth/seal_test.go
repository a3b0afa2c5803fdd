package auth

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func sealingRing(api map[string]APIKey) *Ring {
	return &Ring{API: api, Mesh: map[string][]byte{"ab12": []byte(strings.Repeat("m", 32))}, Signer: "ab12", Agreed: true}
}

func refreshWith(t *testing.T, r *Ring, identity string) string {
	t.Helper()
	v := verifier()
	v.Use(r)
	token, err := v.Refresh(&Claims{Key: key, Identity: identity, Video: &Grants{RoomJoin: true, Room: "r"}, Session: &Session{Room: "RM_1"}})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func signedBy(token string, secret []byte) bool {
	_, err := jwt.Parse(token, func(*jwt.Token) (any, error) { return secret, nil }, jwt.WithoutClaimsValidation())
	return err == nil
}

func TestApplicationVerifiesRefreshedToken(t *testing.T) {
	r := sealingRing(map[string]APIKey{key: {Secret: secret}})
	if !signedBy(refreshWith(t, r, "ann"), []byte(secret)) {
		t.Error("the API secret does not verify a refreshed token")
	}
	old := refreshWith(t, sealingRing(map[string]APIKey{key: {Secret: secret, State: Closed}}), "ann")
	if !signedBy(old, r.Mesh["ab12"]) {
		t.Error("the cluster does not sign the token of a revoked API key")
	}
	v := verifier()
	v.Use(sealingRing(r.API))
	if _, err := v.Verify(old); err != nil {
		t.Errorf("a token that the cluster has signed: %v", err)
	}
}

func TestSeal(t *testing.T) {
	valid := sealingRing(map[string]APIKey{key: {Secret: secret}})
	closed := sealingRing(map[string]APIKey{key: {Secret: secret, State: Closed}})
	replaced := sealingRing(map[string]APIKey{key: {Secret: secret + "2"}})
	forgotten := sealingRing(nil)
	rotated := &Ring{API: closed.API, Mesh: map[string][]byte{"ab12": []byte(strings.Repeat("n", 32))}}

	token := refreshWith(t, valid, "ann")
	parts := strings.Split(token, ".")
	unsigned := parts[0] + "." + parts[1] + ".AAAA"
	// The holder of a leaked API secret puts other claims under ann's seal.
	forged := parts[0] + "." + strings.Split(refreshWith(t, valid, "eve"), ".")[1]
	forged += "." + base64.RawURLEncoding.EncodeToString(sum([]byte(secret), forged))
	for _, tt := range []struct {
		name, token string
		ring        *Ring
		after       time.Duration
		want        Kind
		staying     bool
	}{
		{name: "revoked key", token: token, ring: closed, staying: true},
		{name: "forgotten key", token: token, ring: forgotten, staying: true},
		{name: "replaced secret", token: token, ring: replaced},
		{name: "expired, forgotten key", token: token, ring: forgotten, after: time.Hour, want: Expired},
		{name: "no signature", token: unsigned, ring: valid, want: WrongSignature},
		{name: "no signature, revoked key", token: unsigned, ring: closed, want: WrongSignature},
		{name: "forged, revoked key", token: forged, ring: closed, want: WithdrawnKey},
		{name: "forged, forgotten key", token: forged, ring: forgotten, want: UnknownKey},
		{name: "forged, replaced secret", token: forged, ring: replaced, want: WrongSignature},
		{name: "other cluster key", token: token, ring: rotated, want: WithdrawnKey},
	} {
		v := verifier()
		now := v.now().Add(tt.after)
		v.Now = func() time.Time { return now }
		v.Use(tt.ring)
		got, err := v.Verify(tt.token)
		if KindOf(err) != tt.want || err == nil && got.Staying != tt.staying {
			t.Errorf("%s: %+v, %v", tt.name, got, err)
		}
	}
}

func TestNodeWithoutClusterKeysAsksForRetry(t *testing.T) {
	r := sealingRing(map[string]APIKey{key: {Secret: secret}})
	sealed := refreshWith(t, r, "ann")
	signed := refreshWith(t, sealingRing(map[string]APIKey{key: {Secret: secret, State: Closed}}), "ann")
	for _, tt := range []struct {
		name, token string
		ring        *Ring
		want        int
	}{
		{"signed by the cluster", signed, &Ring{API: r.API}, http.StatusServiceUnavailable},
		{"sealed, API key in the store", sealed, &Ring{}, http.StatusServiceUnavailable},
		{"another cluster's key", signed, &Ring{API: r.API, Mesh: map[string][]byte{"cd34": []byte(secret)}}, http.StatusUnauthorized},
		{"backend token", sign(`{"alg":"HS256","kid":"ab12"}`, valid, secret), &Ring{}, http.StatusUnauthorized},
	} {
		v := verifier()
		v.Use(tt.ring)
		if _, err := v.Verify(tt.token); Status(err) != tt.want {
			t.Errorf("%s: status %d (%v), want %d", tt.name, Status(err), err, tt.want)
		}
	}
}
