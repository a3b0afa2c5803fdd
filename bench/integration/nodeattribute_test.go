package integration

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/proto/livekit"
)

// Applications display participant attributes, so the node name is added as an attribute only if the operator opts in.
// The name is always available in another field, which applications ignore.
func TestNodeAttribute(t *testing.T) {
	for asked, want := range map[bool]map[string]string{false: nil, true: {"maille.node": "lyon"}} {
		synctest.Test(t, func(t *testing.T) {
			c := StartWith(t, 431, 20*time.Millisecond, func(c *config.Config) { c.Room.NodeAttribute = asked }, "paris", "lyon")
			c.Join("lyon", "standup", "bob")
			ann := c.Join("paris", "standup", "ann")
			bob := ann.Participants()["bob"]
			if got := livekit.NodeOf(bob); got != "lyon" || !maps.Equal(bob.GetAttributes(), want) {
				t.Errorf("node_attribute %t: bob is on %q, with the attributes %v", asked, got, bob.GetAttributes())
			}
		})
	}
}
