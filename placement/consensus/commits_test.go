package consensus

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	meshpb "maille/proto/mesh"
)

// Followers apply a command half an RTT after the leader, instead of waiting up to 100 ms for Raft's next request.
func TestFollowersApplyImmediately(t *testing.T) {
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
			start := time.Now()
			for name, s := range c.up {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				if !s.Await(ctx, res.Index) || s.State().Room(room) == nil {
					t.Errorf("%s does not apply the command", name)
				}
				cancel()
			}
			if time.Since(start) > 11*time.Millisecond {
				slow++
			}
			time.Sleep(300 * time.Millisecond) // let Raft go idle
		}
		if slow > 6 { // allow for Raft lazily opening up to three connections per follower
			t.Errorf("%d of 20 commands took the followers longer than half a round trip", slow)
		}
	})
}
