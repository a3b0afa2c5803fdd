package integration

import (
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
)

// receivedNumbers returns the counter values in the user packets received from a sender. It fails the test if they are
// out of order.
func receivedNumbers(t *testing.T, cl *Client, from string) (got []int) {
	t.Helper()
	last := -1
	for _, p := range cl.Data() {
		if p.ParticipantIdentity != from || len(p.GetUser().GetPayload()) < 4 {
			continue
		}
		n := int(binary.BigEndian.Uint32(p.GetUser().GetPayload()))
		if n <= last {
			t.Fatalf("%d of %s after %d", n, from, last)
		}
		last = n
		got = append(got, n)
	}
	return got
}

func numberedPayload(n, size int) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(n)), make([]byte, size)...)
}

// Reliable messages arrive exactly once and in order under packet loss, while one link is down and a third node can
// relay, and after a node is temporarily cut off completely.
func TestDataStaysInOrderDuringPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 31, 20*time.Millisecond, "paris", "lyon", "brest")
		clients := map[string]*Client{}
		for _, name := range []string{"paris", "lyon", "brest"} {
			clients[name] = c.Join(name, "standup", name)
			clients[name].OpenData()
		}
		const n = 30 * 40 // 40 s
		var slowest time.Duration
		waits := func(at, from string, sent int) time.Duration {
			startedAt := time.Now()
			clients[at].Wait(fmt.Sprintf("message %d of %s", sent, from), func() bool { return len(receivedNumbers(t, clients[at], from)) > sent })
			return time.Since(startedAt)
		}
		for i := range n {
			switch i {
			case 30 * 2:
				c.Net.Path("paris", "lyon", sim.Path{Delay: 20 * time.Millisecond, Loss: 0.05})
			case 30 * 8:
				c.Net.Cut("paris", "lyon")
			case 30*12 + 1:
				slowest = waits("lyon", "paris", i-30) // at most one second late, because the third node relays
			case 30 * 16:
				c.Net.Heal("paris", "lyon")
			case 30 * 24:
				c.Net.Cut("paris", "lyon")
				c.Net.Cut("paris", "brest")
			case 30 * 30:
				c.Net.Heal("paris", "lyon")
				c.Net.Heal("paris", "brest")
			}
			for _, cl := range clients {
				cl.SendData(true, numberedPayload(i, 100))
			}
			time.Sleep(time.Second / 30)
		}
		for at := range clients {
			for from := range clients {
				if at != from {
					waits(at, from, n-1)
					if got := len(receivedNumbers(t, clients[at], from)); got != n {
						t.Errorf("%s has %d of %d from %s", at, got, n, from)
					}
				}
			}
		}
		if slowest > 100*time.Millisecond {
			t.Errorf("during the cut, data went around %v late", slowest+time.Second)
		}
	})
}

// A resuming client is told which of its messages arrived. Its own node replays nothing, because SCTP retransmits and
// some SDKs do not drop duplicates.
func TestResumeRepeatsNoData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 33, 20*time.Millisecond, "paris", "lyon")
		resumed := make(chan *livekit.ReconnectResponse, 1)
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if r := m.GetReconnect(); r != nil {
				resumed <- r
			}
		}})
		bob := c.Join("lyon", "standup", "bob")
		ann.OpenData()
		for i := range 10 {
			to := []string{}
			if i == 8 {
				to = []string{"eve"}
			}
			ann.SendData(true, numberedPayload(i, 10), to...)
		}
		bob.Wait("data", func() bool { return len(bob.Data()) == 9 })
		ann.Resume()
		if r := <-resumed; r.LastMessageSeq != 10 {
			t.Errorf("ann is told that %d of 10 came", r.LastMessageSeq)
		}
		bob.Resume()
		sync := &livekit.SyncState{DatachannelReceiveStates: []*livekit.DataChannelReceiveState{{PublisherSid: ann.Join().Participant.Sid, LastSeq: 6}}}
		bob.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: sync}})
		time.Sleep(time.Second)
		ann.SendData(true, numberedPayload(10, 10))
		bob.Wait("the next message", func() bool { return len(bob.Data()) > 9 })
		var again []uint32
		for _, p := range bob.Data()[9:] {
			again = append(again, p.Sequence)
		}
		if !slices.Equal(again, []uint32{11}) {
			t.Errorf("received %v after the resume, want 11", again)
		}
	})
}

// A message on a data channel with a custom label reaches the room as a user packet, if its sender may publish data.
func TestCustomDataChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 39, 20*time.Millisecond, "paris", "lyon")
		bob := c.Join("lyon", "standup", "bob")
		for name, allowed := range map[string]bool{"ann": true, "eve": false} {
			claims := defaultClaims(name, "standup")
			claims.Video.CanPublishData = &allowed
			sender := c.JoinAs("paris", claims)
			check(t, sender.AddChannel("telemetry"))
			sender.OpenData()
			check(t, sender.SendRaw("telemetry", []byte("42")))
		}
		time.Sleep(2 * time.Second)
		if got := bob.Data(); len(got) != 1 || got[0].ParticipantIdentity != "ann" || string(got[0].GetUser().GetPayload()) != "42" {
			t.Errorf("bob received %v", got)
		}
	})
}
