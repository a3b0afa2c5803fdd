package users

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/meet/signin"
	"maille/node/store/storetest"
)

func TestDeferredUsersAreStoredUnlessSignedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := storetest.Network(t)
		node := net.Add("a")
		s := storetest.Open(t, node, t.TempDir())
		defer net.Stop("a")
		defer s.Close()
		node.Start()
		r := Open(s, time.Hour)
		for _, id := range []string{"kept", "erased"} {
			if err := r.Defer(&signin.User{ID: id, Session: id, SignedIn: time.Now()}); err != nil {
				t.Fatal(err)
			}
		}
		for _, quorum := range []bool{false, true} {
			net.SetQuorum(quorum)
			r.Retry(t.Context(), func(context.Context) bool { return true }, func(session string) bool { return session == "erased" })
			if (r.Get("kept") != nil) != quorum || r.Get("erased") != nil {
				t.Errorf("with quorum %v, the users are %v", quorum, r.table.List(""))
			}
		}
		if len(r.deferred) > 0 {
			t.Errorf("%d users are still waiting", len(r.deferred))
		}
	})
}
