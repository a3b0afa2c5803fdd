package auth

import (
	"strings"
	"testing"
	"time"
)

// A token signed with the cluster key outlives its API key, and an application cannot forge one.
func TestClusterSignedTokens(t *testing.T) {
	mesh := []byte(strings.Repeat("m", 32))
	ring := func(state KeyState, agreed bool) *Ring {
		return &Ring{
			API:  map[string]APIKey{key: {Secret: secret, State: state}, "other": {Secret: secret}},
			Mesh: map[string][]byte{"ab12": mesh}, Signer: "ab12", Agreed: agreed,
		}
	}
	v := verifier()
	c := &Claims{Key: key, Identity: "ann", Video: &Grants{RoomJoin: true, Room: "r"}, Session: &Session{Room: "RM_1"}}
	first, err := v.Mint(key, c, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	refresh := func(r *Ring) string {
		t.Helper()
		v.Use(r)
		token, err := v.Refresh(c)
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	byApp, byMesh := refresh(ring(Valid, false)), refresh(ring(Valid, true))
	forged := sign(`{"alg":"HS256","kid":"ab12"}`, valid, secret)
	without := &Ring{API: map[string]APIKey{"other": {Secret: secret}}, Mesh: ring(Valid, true).Mesh, Signer: "ab12", Agreed: true}
	for _, tt := range []struct {
		name, token string
		ring        *Ring
		want        Kind
		staying     bool
	}{
		{"of the app", first, ring(Valid, true), 0, false},
		{"refreshed before the nodes agreed", byApp, ring(Valid, true), 0, false},
		{"refreshed", byMesh, ring(Valid, true), 0, false},
		{"of a revoked app", first, ring(Closed, true), WithdrawnKey, false},
		{"refreshed with the key of a revoked app", byApp, ring(Closed, true), WithdrawnKey, false},
		{"refreshed, of a revoked app", byMesh, ring(Closed, true), 0, true},
		{"refreshed, of an app that nobody knows any more", byMesh, without, 0, true},
		{"refreshed, of an app that has ended", byMesh, ring(Ended, true), WithdrawnKey, false},
		{"that an app signs in the name of the mesh", forged, ring(Valid, true), WrongSignature, false},
	} {
		v.Use(tt.ring)
		got, err := v.Verify(tt.token)
		if KindOf(err) != tt.want || err == nil && (got.Staying != tt.staying || got.Key != key) {
			t.Errorf("a token %s: %+v, %v", tt.name, got, err)
		}
	}
	refresh(ring(Closed, false)) // the API key can no longer sign, so the cluster key is used
	v.Use(ring(Ended, true))
	if _, err := v.Refresh(c); KindOf(err) != WithdrawnKey {
		t.Errorf("a token refreshed for an app that has ended: %v", err)
	}
	for state, want := range map[KeyState]bool{Valid: true, Closed: true, Ended: false} {
		v.Use(ring(Valid, true))
		username, password := v.RelayCredential(c)
		v.Use(ring(state, true))
		if got, _ := v.RelayPassword(username); (got == password) != want {
			t.Errorf("a TURN password with state %d of its key: valid %t", state, !want)
		}
	}
}

func TestLineageEndsAtACycle(t *testing.T) {
	v := new(Verifier)
	v.Use(&Ring{API: map[string]APIKey{"a": {State: Closed, Successor: "b"}, "b": {Successor: "a"}, "other": {}}})
	if got := v.Lineage("a"); len(got) != 2 || got[0] != "a" || got[1] != "b" {
		t.Errorf("lineage %q", got)
	}
}
