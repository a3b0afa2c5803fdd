package integration

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
)

const movedRoomsMetric = "maille_overload_moved_rooms_total"

func (c *Cluster) overloadNodes(names ...string) {
	for _, name := range names {
		c.Nodes[name].PacketWait.Store(int64(100 * time.Millisecond))
	}
}

func (c *Cluster) expectMoves(node string, rooms float64, problem string) {
	c.t.Helper()
	if got, problems := c.Metrics(node)[movedRoomsMetric], fmt.Sprint(c.Status(node).Problems); got != rooms || !strings.Contains(problems, problem) {
		c.t.Errorf("%s has moved %v rooms and reports %s; want %v and %q", node, got, problems, rooms, problem)
	}
}

// A meeting leaves a node that keeps shedding. Chrome resumes, Firefox rejoins, and a program stays and is relayed to.
func TestLastingOverloadMovesAMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 451, 5*time.Millisecond, "paris/1", "paris/2", "lyon")
		firefox := client.Options{SDK: livekit.ClientInfo_JS, Browser: "firefox", Single: true}
		ann := c.joinMigratable("paris-1", "ann")
		source := livekit.NodeOf(ann.Join().Participant)
		bob, bot := c.JoinWith(source, "standup", "bob", firefox), c.Join(source, "standup", "bot")
		for _, m := range c.Nodes {
			if m.Name != source {
				m.CPU.Store(66) // so that only the shedding speaks against the source
			}
		}
		c.overloadNodes(source)
		time.Sleep(13 * time.Second)
		voice := ann.PublishAudio(20)
		if at := livekit.NodeOf(c.Join(source, "other", "dan").Join().Participant); at == source {
			t.Error("a new meeting started on the shedding node")
		}
		ann.Stays()

		ann.Ends("MIGRATION RESUME")
		c.resumeVia("lyon", ann).Republish(voice)
		ann.Drop()
		bob.Ends("MIGRATION RECONNECT")
		bob = c.JoinWith(source, "standup", "bob", firefox)
		bob.WaitPackets(voice.Info.Sid, 50)
		bot.More(voice.Info.Sid, 50)
		bot.Stays()
		moved, target := bot.Participants()["ann"], livekit.NodeOf(bob.Join().Participant)
		if target == source || livekit.NodeOf(moved) != target || moved.Sid != ann.Join().Participant.Sid {
			t.Errorf("bob is on %s, and ann is %v", target, moved)
		}
		c.expectMoves(source, 1, "moved meetings, the last to "+target)
	})
}

func TestOverloadedNodeKeepsItsMeeting(t *testing.T) {
	for name, tt := range map[string]struct {
		mode    string
		fault   func(*Cluster)
		problem string
	}{
		"all overloaded": {config.Refuse, func(c *Cluster) { c.overloadNodes("lyon") }, "no nearby node has spare capacity"},
		"no quorum":      {config.Refuse, func(c *Cluster) { c.Crash("lyon") }, "cannot move meetings away: the cluster has no quorum"},
		"turned off":     {config.Serve, func(*Cluster) {}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := StartWith(t, 452, 5*time.Millisecond, func(cfg *config.Config) { cfg.Capacity.Overload = tt.mode }, "paris", "lyon")
				ann := c.joinMigratable("paris", "ann")
				c.overloadNodes("paris")
				tt.fault(c)
				time.Sleep(16 * time.Second)
				ann.PublishAudio(20)
				time.Sleep(4 * time.Second)
				ann.Stays()
				c.expectMoves("paris", 0, tt.problem)
			})
		})
	}
}
