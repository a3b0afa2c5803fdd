package scale

import (
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/proto/livekit"
)

var (
	nodeCount      = flag.Int("nodes", 5, "number of nodes in TestOutage, at least 5")
	recordingCount = flag.Int("recordings", 10, "number of recordings in TestOutage")
	roomCount      = flag.Int("rooms", 400, "number of rooms that have events in TestOutage")
	eventRate      = flag.Int("rate", 45, "events per second in TestOutage")
	eventSize      = flag.Int("bytes", 4*typicalSize, "size of an event in TestOutage; large events build a backlog with less CPU time")
	outage         = flag.Duration("outage", 50*time.Second, "how long the receiver is down in TestOutage")
)

const (
	// minBacklog is more than a link queues, so the backlog cannot be handed over in one burst.
	minBacklog = 8 << 20
	// publishInterval is the time between bursts of events.
	publishInterval = 250 * time.Millisecond
	// downtime is long enough for other nodes to take over a node's recordings and events.
	downtime = 5 * time.Second
	// quietTime is how long Raft must stay idle. It covers a recording's chunk and several polls of its job.
	quietTime = 10 * time.Second
	// restartInterval is the minimum time from one restart to the next.
	restartInterval = 10 * time.Second
	// maxRestarts is two of each kind in restart.
	maxRestarts = 8
)

// publishEvents publishes events on random nodes, for one room after the other, until stop is called.
func (c *testCluster) publishEvents() (stop func()) {
	var wg sync.WaitGroup
	done := make(chan struct{})
	wg.Go(func() {
		random, started := rand.New(rand.NewPCG(1, 1)), time.Now()
		for number := 0; ; {
			select {
			case <-done:
				return
			case <-time.After(publishInterval):
			}
			for due := int(time.Since(started).Seconds() * float64(*eventRate)); number < due; number++ {
				c.publish(random.IntN(len(c.machines)), joinEvent(number%*roomCount, number, *eventSize))
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
}

// restart takes nodes down in one of four ways, and starts them again.
func (c *testCluster) restart(round int) {
	leader := c.leader()
	follower := (leader + 1 + round*7%(len(c.nodes)-1)) % len(c.nodes)
	down, takeDown, how := []int{leader}, c.stop, "stop of the leader"
	switch round % 4 {
	case 1:
		down, takeDown, how = []int{follower}, c.crash, "crash of a follower"
	case 2:
		down, how = []int{follower}, "stop of a follower"
	case 3: // the events that only these two hold must come back from disk
		down, takeDown, how = []int{leader, follower}, c.crash, "crash of the leader and a follower"
	}
	for _, i := range down {
		if round%2 == 1 {
			c.countDeath(i)
		}
		takeDown(i)
	}
	time.Sleep(downtime)
	started := time.Now()
	c.start(down...)
	c.t.Logf("%s %v with %d events published: rejoined in %v", how, down, c.receiver.count().published, time.Since(started))
	c.serveRooms(*recordingCount)
}

// countDeath notes that a node is about to crash with its recordings.
func (c *testCluster) countDeath(node int) {
	if c.deaths == nil {
		c.deaths = make(map[string]int)
	}
	for id, recorders := range c.nodes[node].rooms.running() {
		c.deaths[id] += recorders
	}
}

// expectIdleRaft checks that no node applies a command for quietTime.
func (c *testCluster) expectIdleRaft(when string) {
	c.t.Helper()
	applied := func() (sum int64) {
		for _, n := range c.nodes {
			sum += n.rooms.commands.Load()
		}
		return sum
	}
	before := applied()
	time.Sleep(quietTime)
	if n := applied() - before; n > 0 || before == 0 {
		c.t.Errorf("%s: the nodes applied %d Raft commands in %v, and %d before", when, n, quietTime, before)
	}
}

// Nodes restart while recordings run and the webhook receiver is down.
func TestOutage(t *testing.T) {
	fasttest.OnlyIfFull(t)
	inCluster(t, *nodeCount, func(t *testing.T, c *testCluster) {
		ids := c.startRecordings(*recordingCount)
		c.expectRecordings(ids, livekit.EgressStatus_EGRESS_ACTIVE, 1)
		time.Sleep(3 * time.Second) // for egress_updated
		c.waitFor(time.Minute, "the recordings' first events", c.receiver.hasAll)

		c.receiver.stop()
		started, before := time.Now(), c.receiver.count()
		stopEvents := c.publishEvents()
		defer stopEvents()
		c.expectIdleRaft("before the restarts")
		rounds := min(int((*outage-quietTime)/restartInterval), maxRestarts)
		for round := range rounds {
			time.Sleep(time.Until(started.Add(quietTime + (*outage-quietTime)*time.Duration(round+1)/time.Duration(rounds) - restartInterval)))
			c.restart(round)
		}
		time.Sleep(time.Until(started.Add(*outage)))

		backlog, recovered := c.receiver.count().published-before.arrived, time.Now()
		c.receiver.start()
		time.Sleep(5 * time.Second) // new events must queue behind the backlog
		stopEvents()
		poll(3*time.Minute, c.receiver.hasAll)
		n := c.receiver.count()
		size := (n.bytes - before.bytes) / max(n.arrived-before.arrived, 1)
		t.Logf("after %v: backlog of %d events of %d bytes (%d MiB), delivered in %v", recovered.Sub(started), backlog, size, backlog*size>>20, time.Since(recovered))
		if backlog*size <= minBacklog {
			t.Errorf("the backlog was %d bytes, want more than %d", backlog*size, minBacklog)
		}

		c.expectRecordings(ids, livekit.EgressStatus_EGRESS_ACTIVE, 1)
		c.expectIdleRaft("after the restarts")
		for i, id := range ids {
			_, err := c.nodes[i%len(c.nodes)].egress.Stop(&livekit.StopEgressRequest{EgressId: id})
			if c.deaths[id] < 2 { // otherwise it may have failed already
				check(t, err)
			}
		}
		c.expectRecordings(ids, livekit.EgressStatus_EGRESS_COMPLETE, 0)

		poll(10*time.Second, c.receiver.hasAll)
		n = c.receiver.count()
		t.Logf("%d of %d events arrived, %d out of order, %d duplicates, %d repeats; %d link drops",
			n.arrived, n.published, n.outOfOrder, n.duplicates, n.repeats, c.linkDrops.Load())
		if n.arrived != n.published || n.outOfOrder > 0 {
			t.Error("events are missing or out of order")
		}
		if n.duplicates > 0 { // possible only if a node fails during a request that the receiver accepts
			t.Error("events arrived twice")
		}
	})
}

// Publish returns before the event is on disk or on another node. The event survives a crash once either has happened.
func TestEventJustBeforeCrash(t *testing.T) {
	for _, tc := range []struct {
		name                  string
		written, sent, arrive bool
	}{
		{"only written to disk", true, false, true},
		{"only sent to another node", false, true, true},
		{"neither", false, false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *testCluster) {
				m, earlier := c.machines[0], c.copyDataDir(0)
				if !tc.sent {
					c.net.Isolate(m.config.Name)
				}
				c.publish(0, joinEvent(0, 0, typicalSize))
				time.Sleep(time.Millisecond) // less than latency, so the event has not arrived anywhere
				c.crash(0)
				if !tc.written {
					check(t, os.Rename(filepath.Join(earlier, "outbox.db"), filepath.Join(m.config.DataDir, "outbox.db")))
				}
				time.Sleep(downtime)
				c.net.Rejoin(m.config.Name)
				c.start(0)
				if got := poll(30*time.Second, c.receiver.hasAll); got != tc.arrive {
					t.Errorf("event arrived: %v, want %v", got, tc.arrive)
				}
			})
		})
	}
}
