package scale

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// nodesPerRoom leaves each recorded room a node while two are down.
const nodesPerRoom = 3

func recordedRoom(i int) string { return fmt.Sprint("room-", i) }

// serveRooms assigns each recorded room to its nodes, as the joins of participants do. After a restart, it assigns
// again the rooms that a node has lost.
func (c *testCluster) serveRooms(rooms int) {
	var wg sync.WaitGroup
	leader := c.nodes[c.leader()]
	for i := range rooms {
		for k := range nodesPerRoom {
			n, name := c.nodes[(i+k)%len(c.nodes)], recordedRoom(i)
			if r := leader.mesh.State().Room(name); r != nil && slices.Contains(state.ServingNodes(r), n.Name()) {
				continue
			}
			wg.Go(func() {
				open := &meshpb.OpenRoom{Name: name, Sid: fmt.Sprint("RM_", i), Region: n.Region(), Node: n.Name()}
				if _, err := n.mesh.Submit(c.t.Context(), &meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: open}}); err != nil {
					c.t.Errorf("opening %s on %s: %v", name, n.Name(), err)
				}
			})
		}
	}
	wg.Wait()
}

// startRecordings records the microphone of that many rooms to disk, and returns the egress IDs.
func (c *testCluster) startRecordings(rooms int) (ids []string) {
	c.serveRooms(rooms)
	time.Sleep(time.Second) // for all nodes to have the rooms
	for i := range rooms {
		file := &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{Filepath: recordedRoom(i)}}
		info, err := c.nodes[i*7%len(c.nodes)].egress.StartRecording(c.t.Context(), &livekit.EgressInfo{
			RoomName: recordedRoom(i), Request: &livekit.EgressInfo_Track{Track: &livekit.TrackEgressRequest{TrackId: microphone, Output: file}},
		})
		check(c.t, err)
		ids = append(ids, info.EgressId)
	}
	return ids
}

// expectRecordings waits until every node lists all recordings with a status, and each has that many recorders in the
// whole cluster.
func (c *testCluster) expectRecordings(ids []string, want livekit.EgressStatus, recorders int) {
	c.t.Helper()
	var problem error
	if !poll(30*time.Second, func() bool { problem = c.checkRecordings(ids, want, recorders); return problem == nil }) {
		c.t.Fatal(problem)
	}
}

func (c *testCluster) checkRecordings(ids []string, want livekit.EgressStatus, recorders int) error {
	running, givenUp := make(map[string]int), make(map[string]bool)
	for _, n := range c.nodes {
		list := n.egress.List(new(livekit.ListEgressRequest)).Items
		if len(list) != len(ids) {
			return fmt.Errorf("%s lists %d recordings, want %d", n.Name(), len(list), len(ids))
		}
		for _, info := range list {
			if info.Status >= livekit.EgressStatus_EGRESS_COMPLETE && info.Error != "" && c.deaths[info.EgressId] >= 2 {
				givenUp[info.EgressId] = true // it may have caused the crashes, as far as the nodes can tell
			} else if info.Status != want || info.Error != "" {
				return fmt.Errorf("%s lists %v, want status %v", n.Name(), info, want)
			}
		}
		for id, count := range n.rooms.running() {
			running[id] += count
		}
	}
	for _, id := range ids {
		if running[id] != recorders && !givenUp[id] {
			return fmt.Errorf("%s has %d recorders, want %d", id, running[id], recorders)
		}
	}
	return nil
}
