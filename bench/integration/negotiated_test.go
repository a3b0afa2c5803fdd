package integration

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
)

// Clients exchange data whether their channels are negotiated or opened in-band.
func TestNegotiatedDataChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 24, 20*time.Millisecond, "paris")
		ann := c.JoinWith("paris", "standup", "ann", client.Options{Single: true, NegotiatedChannels: true})
		bob := c.JoinWith("paris", "standup", "bob", client.Options{Single: true})
		ann.OpenData()
		bob.OpenData()
		time.Sleep(time.Second)
		for i, reliable := range []bool{true, false} {
			for _, cl := range []*Client{ann, bob} {
				if err := cl.Client.SendData(reliable, numberedPayload(i, 0)); err != nil {
					t.Fatal(err)
				}
			}
			ann.Wait("bob's message", func() bool { return slices.Contains(receivedNumbers(t, ann, "bob"), i) })
			bob.Wait("ann's message", func() bool { return slices.Contains(receivedNumbers(t, bob, "ann"), i) })
		}
	})
}
