package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/placement"
	"maille/proto/livekit"
)

// When a region's node is busy, the next people of its meeting get the region's other node, which also
// takes in the tracks of other regions from then on. Nobody misses a packet of them.
func TestBusyNodeSharesItsMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 5*time.Millisecond, "paris/1", "paris/2", "lyon")
		speaker := c.Join("lyon", "standup", "speaker")
		sound := speaker.PublishAudio(20)
		var listeners []*Client
		join := func() string {
			cl := c.Join("paris-1", "standup", fmt.Sprintf("listener-%d", len(listeners)))
			listeners = append(listeners, cl)
			cl.WaitPackets(sound.Info.Sid, 50)
			return livekit.NodeOf(cl.Join().Participant)
		}
		first := join()
		if second := join(); second != first {
			t.Fatalf("two people are on %s and %s, and neither node is busy", first, second)
		}
		other := "paris-1"
		if first == other {
			other = "paris-2"
		}
		crossed := func() map[string]uint64 {
			to := make(map[string]uint64)
			for _, x := range crossings(c.Show("lyon", "standup")) {
				if x.from == "lyon" {
					to[x.to] += x.packets
				}
			}
			return to
		}
		c.Nodes[first].CPU.Store(80)
		time.Sleep(30 * time.Second) // the load is averaged over 10 s
		if third := join(); third != other {
			t.Errorf("the third person is on %s, want %s, because %s is busy", third, other, first)
		}
		time.Sleep(5 * time.Second)
		before, heard := crossed(), listeners[0].Track(sound.Info.Sid).Packets.Load()
		time.Sleep(10 * time.Second)
		after := crossed()
		if after[first] != before[first] || after[other] < before[other]+490 {
			t.Errorf("packets from lyon were %v and are %v 10 s later; want all of them to go to %s", before, after, other)
		}
		if got := listeners[0].Track(sound.Info.Sid).Packets.Load() - heard; got < 490 {
			t.Errorf("somebody on %s got %d packets in 10 s, want 500", first, got)
		}
		if gap := time.Duration(listeners[0].Track(sound.Info.Sid).Longest.Load()); gap > 100*time.Millisecond {
			t.Errorf("somebody on %s heard nothing for %v", first, gap)
		}
	})
}

// One meeting grows until every node is full. Each has 2 Mbit/s, for 7 people who watch the speaker. Six nodes carry at
// least 1.8 times the people of three.
func TestTwiceTheNodesCarryALargerMeeting(t *testing.T) {
	carried := func(names ...string) (people int) {
		synctest.Test(t, func(t *testing.T) {
			c := StartWith(t, 23, 5*time.Millisecond, func(c *config.Config) { c.BandwidthMbit = 2 }, names...)
			speaker := c.Join("lyon-1", "standup", "speaker")
			camera := speaker.PublishVideo(1, 30, 4000) // the smallest encoding has 240 kbit/s
			on := make(map[string]int)
			for regions := []string{"paris", "lyon", "brest"}; ; people++ {
				region := regions[people%len(regions)]
				rows := c.Nodes["lyon-1"].Node.Placement().Explain(placement.Request{Room: "standup", Region: region})
				if rows[0].Full() {
					break
				}
				if people == 10*len(names) {
					t.Fatalf("no node is full with %v", on)
				}
				cl := c.Join(region+"-1", "standup", fmt.Sprintf("viewer-%d", people))
				cl.WaitPackets(camera.Info.Sid, 30)
				on[livekit.NodeOf(cl.Join().Participant)]++
				if people%len(regions) == len(regions)-1 {
					time.Sleep(4 * time.Second) // until all nodes know the load
				}
			}
			t.Logf("%d people: %v", people, on)
			if len(on) != len(names) {
				t.Errorf("%d of %d nodes serve somebody", len(on), len(names))
			}
		})
		return people
	}
	three := carried("paris/1", "lyon/1", "brest/1")
	six := carried("paris/1", "lyon/1", "brest/1", "paris/2", "lyon/2", "brest/2")
	if float64(six) < 1.8*float64(three) {
		t.Errorf("three nodes carry %d people, and six %d", three, six)
	}
}
