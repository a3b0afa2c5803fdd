package integration

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node/auth"
	"maille/proto/livekit"
)

func TestPINIsUniqueInANewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 32, 10*time.Millisecond, "paris", "lyon", "brest", "nice")
		codes := make(chan string)
		for name := range c.Nodes {
			api, direct := c.backend(name, &auth.Grants{SIPAdmin: true}), &livekit.SIPDispatchRuleDirect{RoomName: name, Pin: "1234"}
			go func() {
				codes <- api.call("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
					Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{DispatchRuleDirect: direct}},
				}}, new(livekit.SIPDispatchRuleInfo))
			}()
		}
		accepted := 0
		for range c.Nodes {
			if <-codes == "" {
				accepted++
			}
		}
		if accepted != 1 {
			t.Errorf("%d nodes accepted the PIN", accepted)
		}
	})
}

// Each node reads the trunk and writes it back with one more number, so without a common lock all but one are lost.
func TestLockExcludesOtherNodesInANewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 33, 10*time.Millisecond, "paris", "lyon", "brest")
		admin, trunk := &auth.Grants{SIPAdmin: true}, new(livekit.SIPInboundTrunkInfo)
		c.backend("paris", admin).do("SIP/CreateSIPInboundTrunk", newTrunk(0), trunk)
		time.Sleep(100 * time.Millisecond) // for the other nodes to learn of it
		var updates sync.WaitGroup
		for i, name := range []string{"paris", "lyon", "brest"} {
			api, update := c.backend(name, admin), &livekit.UpdateSIPInboundTrunkRequest{
				SipTrunkId: trunk.SipTrunkId,
				Action: &livekit.UpdateSIPInboundTrunkRequest_Update{Update: &livekit.SIPInboundTrunkUpdate{
					Numbers: &livekit.ListUpdate{Add: newTrunk(i + 1).Trunk.Numbers},
				}},
			}
			updates.Go(func() {
				if code := api.call("SIP/UpdateSIPInboundTrunk", update, new(livekit.SIPInboundTrunkInfo)); code != "" {
					t.Errorf("%s answers %s", name, code)
				}
			})
		}
		updates.Wait()
		time.Sleep(propagation)
		list := new(livekit.ListSIPInboundTrunkResponse)
		c.backend("lyon", admin).do("SIP/ListSIPInboundTrunk", new(livekit.ListSIPInboundTrunkRequest), list)
		if numbers := list.Items[0].Numbers; len(numbers) != 4 {
			t.Errorf("the trunk has the numbers %v, want 4", numbers)
		}
	})
}

func newTrunk(serial int) *livekit.CreateSIPInboundTrunkRequest {
	return &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{
		Numbers: []string{fmt.Sprintf("+331990%05d", serial)}, AllowedAddresses: []string{"192.0.2.1"},
	}}
}

func TestUserWhoSignsInDuringTheFirstStartIsKnown(t *testing.T) {
	for name, elected := range map[string]bool{"before the election": false, "just after the election": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := launchCluster(t, sim.New(34), 0, enableSignIn, "paris")
				c.startProvider("paris")
				if elected {
					c.ready(1)
				}
				c.visit("paris", "Irene", "").signIn()
				if leader, _ := c.Leader(); (leader != "") != elected {
					t.Fatalf("after the sign-in, the leader is %q", leader)
				}
				time.Sleep(10 * time.Second)
				host := c.visit("paris", "Odile", "").signIn()
				host.owns("link")
				host.act("organisers", object{"email": addressOf("Irene")})
			})
		})
	}
}
