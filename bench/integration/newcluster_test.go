package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node"
	"maille/node/auth"
	"maille/proto/livekit"
)

// A new cluster spends its first seconds in store format 1, where nodes cannot lock a PIN.
func TestPINIsUniqueInANewCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := formCluster(t, sim.New(32), 10*time.Millisecond, func(*node.Options) {}, "paris", "lyon", "brest", "nice")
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
