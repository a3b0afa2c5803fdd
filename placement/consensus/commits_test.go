package consensus

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	meshpb "maille/proto/mesh"
)

// Followers apply a command half a round trip after the leader, and not with Raft's next request, which can take
// another 100 ms.
func TestFollowersApplyAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		defer c.close()
		c.bootstrap()
		l := c.leader()
		slow := 0
		for i := range 20 {
			room := fmt.Sprint("room ", i)
			res, err := l.Apply(t.Context(), &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: room, Sid: "RM_a"}}})
			if err != nil || res.Index != l.State().Index() {
				t.Fatalf("%v, %v, state at index %d", res, err, l.State().Index())
			}
			began := time.Now()
			for name, s := range c.up {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				if !s.Await(ctx, res.Index) || s.State().Room(room) == nil {
					t.Errorf("%s does not apply the command", name)
				}
				cancel()
			}
			if time.Since(began) > 11*time.Millisecond {
				slow++
			}
			time.Sleep(300 * time.Millisecond) // until Raft waits for its timer
		}
		if slow > 6 { // Raft opens up to three connections to each follower when it first needs them
			t.Errorf("%d of 20 commands took the followers longer than half a round trip", slow)
		}
	})
}
