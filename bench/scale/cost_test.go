package scale

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/proto/livekit"
)

var clusterSizes = flag.String("sizes", "3,6", "cluster sizes that TestNetworkCost compares, smallest first")

const (
	// samples operations are measured, sampleInterval apart so that they do not share packets.
	samples        = 50
	sampleInterval = 100 * time.Millisecond
	// tolerance allows for the variation of idle traffic. Quadratic growth from 3 to 6 nodes would be a factor of 2.
	tolerance = 1.5
)

// traffic is what nodes send to each other. bench/sim counts packets only for UDP, which excludes Raft and gRPC.
type traffic struct{ packets, bytes float64 }

func (a traffic) minus(b traffic) traffic { return traffic{a.packets - b.packets, a.bytes - b.bytes} }

func (c *testCluster) traffic() traffic {
	all, to, from := c.net.Stats("", ""), c.net.Stats("", "receiver"), c.net.Stats("receiver", "")
	return traffic{float64(all.Sent), float64(all.SentBytes + all.StreamBytes - to.StreamBytes - from.StreamBytes)}
}

// measure runs an operation on one node after the other, and returns the traffic per operation, idle traffic included.
func (c *testCluster) measure(operation func(n *node, i int) error) traffic {
	before, started := c.traffic(), time.Now()
	for i := range samples {
		check(c.t, operation(c.nodes[i%len(c.nodes)], i))
		time.Sleep(time.Until(started.Add(time.Duration(i+1) * sampleInterval)))
	}
	time.Sleep(time.Second) // for the last acknowledgements
	sum := c.traffic().minus(before)
	return traffic{sum.packets / samples, sum.bytes / samples}
}

// The traffic of a store write grows at most linearly with the number of nodes, and that of an event does not grow.
func TestNetworkCost(t *testing.T) {
	fasttest.OnlyIfFull(t)
	entry := &livekit.Room{Metadata: metadata(typicalSize)}
	operations := []struct {
		name   string
		linear bool
		run    func(n *node, i int) error
	}{
		{"Put", true, func(n *node, i int) error { return n.table.Put(fmt.Sprint("put", i), entry) }},
		{"Commit", true, func(n *node, i int) error {
			return n.table.Commit(context.Background(), fmt.Sprint("commit", i), entry)
		}},
		{"event", false, func(n *node, i int) error { n.events.Publish(joinEvent(i, i, typicalSize)); return nil }},
	}
	smallest := make(map[string]traffic) // by operation, per peer if it is linear
	for field := range strings.SplitSeq(*clusterSizes, ",") {
		size, err := strconv.Atoi(field)
		check(t, err)
		inCluster(t, size, func(t *testing.T, c *testCluster) {
			idle := c.measure(func(*node, int) error { return nil })
			for _, op := range operations {
				cost := c.measure(op.run).minus(idle)
				t.Logf("%2d nodes, %-6s %6.1f UDP packets, %6.0f bytes (idle: %.1f and %.0f)", size, op.name, cost.packets, cost.bytes, idle.packets, idle.bytes)
				if cost.bytes < float64(len(entry.Metadata)) {
					t.Errorf("%s on %d nodes sent less than its payload", op.name, size)
				}
				if peers := float64(size - 1); op.linear {
					cost = traffic{cost.packets / peers, cost.bytes / peers}
				}
				if base, ok := smallest[op.name]; !ok {
					smallest[op.name] = cost
				} else if cost.bytes > tolerance*base.bytes || cost.packets > tolerance*base.packets {
					t.Errorf("%s on %d nodes costs %+.1f, and %+.1f on the smallest cluster (per peer: %v)", op.name, size, cost, base, op.linear)
				}
			}
			if !c.receiver.hasAll() || !c.all(func(n *node) bool { return len(n.table.List("")) == 2*samples && n.store.Pending() == 0 }) {
				t.Error("not all events were delivered and all writes replicated")
			}
		})
	}
}
