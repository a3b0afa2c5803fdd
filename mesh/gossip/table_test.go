package gossip

import (
	"fmt"
	"testing"
	"time"

	"maille/mesh/view"
)

// Nearly every snapshot of a large cluster follows a load message, so it must not estimate all RTTs again.
func TestSnapshotAfterLoadMessageKeepsRTTs(t *testing.T) {
	const nodes = 100
	members, rtts := newTable(view.Node{Name: "self"}), newVivaldi()
	for i := range nodes {
		n := view.Node{Name: fmt.Sprint("node-", i)}
		members.setAlive(n, n.Name)
		at := rtts.client.GetCoordinate()
		at.Error = maxError / 2
		rtts.peer(n.Name).coordinate = at
	}
	busy := view.Node{Name: "node-0"}
	var got view.Snapshot
	allocations := testing.AllocsPerRun(10, func() {
		busy.Load.Rooms++
		members.mergeLoad(loadMessage(busy, uint64(busy.Load.Rooms)))
		got = members.snapshot(rtts)
	})
	if n, _ := got.Node(busy.Name); n.Load.Rooms != busy.Load.Rooms || len(got.RTT) != nodes*(nodes-1)/2 {
		t.Fatalf("the snapshot has %d rooms and %d RTTs, want %d and all pairs", n.Load.Rooms, len(got.RTT), busy.Load.Rooms)
	}
	if allocations > nodes/4 {
		t.Errorf("%.0f allocations per snapshot of %d nodes", allocations, nodes)
	}

	if err := rtts.addSample(busy.Name, time.Millisecond, nil); err != nil {
		t.Fatal(err)
	}
	members.invalidate()
	if rtt := members.snapshot(rtts).RTT[view.Pair("self", busy.Name)]; rtt != time.Millisecond {
		t.Errorf("RTT after a probe: %v, want 1ms", rtt)
	}
}
