package consensus

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestLeaderCommitsAfterFailedTransfersToUnreachableFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		defer c.close()
		c.bootstrap()
		l := c.leader()
		c.commit(l, "a")
		target := c.up["n1"]
		if target == l {
			target = c.up["n2"]
		}
		c.net.Isolate(target.Name())
		for i := range 4 {
			c.commit(l, fmt.Sprint("room", i))
			if err := l.Transfer(t.Context(), target.Name(), target.Incarnation()); err == nil {
				t.Fatal("transferred to an unreachable follower")
			}
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		c.commit(l, "b")

		c.net.Rejoin(target.Name())
		c.waitForRoom("b")
		time.Sleep(5 * time.Second)
		if err := l.Transfer(t.Context(), target.Name(), target.Incarnation()); err != nil {
			t.Fatal("after the follower returned:", err)
		}
		if got := c.leader(); got != target {
			t.Errorf("%s leads, want %s", got.Name(), target.Name())
		}
	})
}
