package registry

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/store/storetest"
	"maille/proto/livekit"
)

func TestConcurrentChangesOnSeveralNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, dir := storetest.Network(t), t.TempDir()
		nodes := []*node{startNode(t, net, "brest", dir), startNode(t, net, "lyon", dir), startNode(t, net, "paris", dir)}
		// race starts a call on each node within one round trip, and expects later from all but the first.
		race := func(what string, later codes.Code, call func(i int, n *node) error) {
			synctest.Wait()
			var wg sync.WaitGroup
			for i, n := range nodes {
				wg.Go(func() {
					if err := call(i, n); i == 0 && err != nil || i > 0 && status.Code(err) != later {
						t.Errorf("%s on node %d: %v", what, i, err)
					}
				})
				time.Sleep(time.Millisecond)
			}
			wg.Wait()
			synctest.Wait()
		}
		race("the same PIN", codes.AlreadyExists, func(_ int, n *node) error { return errOf(n.create("42")) })
		race("the same PIN on different trunks", codes.OK, func(_ int, n *node) error { return errOf(n.create("43", n.raft.Name)) })

		id := must(nodes[0].create("44"))
		race("an update during a deletion", codes.NotFound, func(i int, n *node) error {
			if i == 0 {
				return n.delete(id)
			}
			return n.setPIN(id, "45")
		})

		id = must(nodes[0].create("46"))
		race("adding a trunk", codes.OK, func(_ int, n *node) error {
			return errOf(n.updateRule(t.Context(), &livekit.UpdateSIPDispatchRuleRequest{
				SipDispatchRuleId: id,
				Action: &livekit.UpdateSIPDispatchRuleRequest_Update{
					Update: &livekit.SIPDispatchRuleUpdate{TrunkIds: &livekit.ListUpdate{Add: []string{n.raft.Name}}},
				},
			}))
		})
		if got := must(nodes[0].rule(t.Context(), id)).TrunkIds; len(got) != len(nodes) {
			t.Errorf("the rule has the trunks %q, want one from each node", got)
		}
	})
}
