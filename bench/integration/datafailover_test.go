package integration

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

func wantPayloads(t *testing.T, who string, cl *Client, want ...string) {
	t.Helper()
	var got []string
	for _, p := range cl.Data() {
		got = append(got, string(p.GetUser().GetPayload()))
		if p.ParticipantSid == "" || p.Sequence == 0 {
			t.Errorf("%s could not recognize a duplicate of %v", who, p)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s received %q, want %q", who, got, want)
	}
}

// A node fails after its messages have reached only one of its peers.
func TestDataOfFailedNodeReachesEverybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 441, 20*time.Millisecond, "paris", "lyon", "brest")
		ann, bob, cleo := c.Join("paris", "standup", "ann"), c.Join("lyon", "standup", "bob"), c.Join("brest", "standup", "cleo")
		ann.OpenData()
		time.Sleep(time.Second)
		c.Net.Cut("paris", "brest")
		ann.SendData(true, []byte("for cleo"), "cleo")
		ann.SendData(true, []byte("for all"))
		bob.Wait("the message", func() bool { return len(bob.Data()) > 0 })
		c.Kill("paris")
		time.Sleep(2 * time.Second)
		wantPayloads(t, "bob", bob, "for all")
		wantPayloads(t, "cleo", cleo, "for cleo", "for all")
	})
}

// A meeting on one node fails over. One of the two other nodes is its standby, and the other opens the room only now. The
// clients report no receive states, like livekit-client 2.5.
func TestDataSurvivesFailover(t *testing.T) {
	for _, next := range []string{"lyon", "brest"} {
		synctest.Test(t, func(t *testing.T) {
			c := Start(t, 442, 20*time.Millisecond, "paris", "lyon", "brest")
			ann := c.joinMigratable("paris", "ann")
			ann.OpenData()
			ann.SendData(true, []byte("before the join"))
			time.Sleep(100 * time.Millisecond)
			bob := c.joinMigratable("paris", "bob")
			ann.SendData(true, []byte("received"))
			time.Sleep(2 * time.Second)
			wantPayloads(t, "bob", bob, "received")

			simulate(t, bob, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
			time.Sleep(100 * time.Millisecond)
			ann.SendData(true, []byte("for bob"), "bob")
			ann.SendData(true, []byte("for eve"), "eve")
			time.Sleep(100 * time.Millisecond)
			c.adminOf("paris", "standup").do("RoomService/SendData", &livekit.SendDataRequest{Room: "standup", Data: []byte("from the API")}, new(livekit.SendDataResponse))
			c.Kill("paris")
			time.Sleep(2 * time.Second)

			resume := func(old *Client, want uint32) *Client {
				return c.join(next, next, "", client.Options{Token: old.Token(), SDK: livekit.ClientInfo_JS, After: old.Client, OnSignal: func(m *livekit.SignalResponse) {
					if r := m.GetReconnect(); r != nil && r.LastMessageSeq != want {
						t.Errorf("last_message_seq on %s is %d, want %d", next, r.LastMessageSeq, want)
					}
				}})
			}
			moved := resume(bob, 1) // with 0, the SDK would not send the messages that it has held back
			eve := c.Join(next, "standup", "eve")
			time.Sleep(2 * time.Second)
			resume(ann, 4)
			wantPayloads(t, "bob before his move", bob, "received")
			wantPayloads(t, "bob on "+next, moved, "for bob", "from the API")
			wantPayloads(t, "eve", eve)
		})
	}
}
