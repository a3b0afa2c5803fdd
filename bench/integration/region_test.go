package integration

import (
	"testing"
	"testing/synctest"
	"time"
)

// If the link between two nodes of a region is down and no other region serves the room, media is relayed through the
// region's third node.
func TestReroutesWithinRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 18, 2*time.Millisecond, "paris/1", "paris/2", "paris/3")
		clients := c.Spread("standup")
		a := clients["paris-1"].PublishAudio(20)
		for _, node := range []string{"paris-2", "paris-3"} {
			clients[node].WaitPackets(a.Info.Sid, 50)
		}
		c.withoutDetours()
		c.Net.Cut("node-paris-1", "node-paris-2")
		time.Sleep(3 * time.Second)
		had := clients["paris-2"].Track(a.Info.Sid).Packets.Load()
		time.Sleep(5 * time.Second)
		if n := clients["paris-2"].Track(a.Info.Sid).Packets.Load() - had; n < 240 {
			t.Errorf("%d of 250 packets came around the cut", n)
		}
		c.Net.Heal("node-paris-1", "node-paris-2")
		around := func() uint64 {
			return c.crossed("paris-1", "standup", func(x crossing) bool { return x.from == "paris-3" })
		}
		if around() == 0 {
			t.Error("nothing is shown to go around")
		}
		c.waitFor(waitTimeout, "the direct link", func() bool {
			before := around()
			time.Sleep(time.Second)
			return around() == before
		})
	})
}
