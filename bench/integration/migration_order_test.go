package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
)

// A third node can receive the old node's report of a migration before the new node's. Its clients see no departure.
func TestMigrationReportsOutOfOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 61, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.joinMigratable("paris", "ann")
		defer ann.Drop()
		onLyon, onBrest := newParticipantObserver("ann"), newParticipantObserver("ann")
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: onLyon.onSignal})
		c.JoinWith("brest", "standup", "cat", client.Options{OnSignal: onBrest.onSignal})
		c.Net.Path("lyon", "brest", sim.Path{Delay: 100 * time.Millisecond})
		time.Sleep(5 * time.Second)
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		ann.Ends("MIGRATION RESUME")
		c.resumeVia("paris", ann)
		time.Sleep(10 * time.Second)
		if node := livekit.NodeOf(bob.Participants()["ann"]); node != "lyon" && node != "brest" {
			t.Errorf("ann is on %q", node)
		}
		onLyon.mu.Lock()
		defer onLyon.mu.Unlock()
		onBrest.mu.Lock()
		defer onBrest.mu.Unlock()
		if n := onLyon.ended + onBrest.ended; n > 0 {
			t.Errorf("ann was seen to leave %d times", n)
		}
	})
}
