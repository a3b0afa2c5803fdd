package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node/config"
	"maille/placement"
	"maille/proto/livekit"
)

// When a node is busy, new participants in its room are placed on the region's other node. That node also takes over
// the job of receiving tracks from other regions. No packets are lost in the handover.
func TestBusyNodeSharesItsMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 5*time.Millisecond, "paris/1", "paris/2", "lyon")
		speaker := c.Join("lyon", "standup", "speaker")
		audio := speaker.PublishAudio(20)
		var listeners []*Client
		join := func() string {
			cl := c.Join("paris-1", "standup", fmt.Sprintf("listener-%d", len(listeners)))
			listeners = append(listeners, cl)
			cl.WaitPackets(audio.Info.Sid, 50)
			return livekit.NodeOf(cl.Join().Participant)
		}
		first := join()
		if second := join(); second != first {
			t.Fatalf("two participants are on %s and %s, and neither node is busy", first, second)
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
			t.Errorf("the third participant is on %s, want %s, because %s is busy", third, other, first)
		}
		time.Sleep(5 * time.Second)
		before, heard := crossed(), listeners[0].Track(audio.Info.Sid).Packets.Load()
		time.Sleep(10 * time.Second)
		after := crossed()
		if after[first] != before[first] || after[other] < before[other]+490 {
			t.Errorf("packets from lyon were %v and are %v 10 s later; want all of them to go to %s", before, after, other)
		}
		if got := listeners[0].Track(audio.Info.Sid).Packets.Load() - heard; got < 490 {
			t.Errorf("a listener on %s got %d packets in 10 s, want 500", first, got)
		}
		if gap := time.Duration(listeners[0].Track(audio.Info.Sid).Longest.Load()); gap > 100*time.Millisecond {
			t.Errorf("a listener on %s heard nothing for %v", first, gap)
		}
	})
}

// One meeting grows until every node is full. Each node has 2 Mbit/s, enough for 7 viewers of the speaker. Six nodes
// must serve at least 1.8 times as many participants as three.
func TestTwiceTheNodesCarryALargerMeeting(t *testing.T) {
	fasttest.OnlyIfFull(t)
	carried := func(names ...string) (viewers int) {
		synctest.Test(t, func(t *testing.T) {
			c := StartWith(t, 23, 5*time.Millisecond, func(c *config.Config) { c.BandwidthMbit = 2 }, names...)
			speaker := c.Join("lyon-1", "standup", "speaker")
			camera := speaker.PublishVideo(1, 30, 4120) // 247 kbit/s, so that 7 viewers fill a node without making it shed
			on := make(map[string]int)
			for regions := []string{"paris", "lyon", "brest"}; ; viewers++ {
				region := regions[viewers%len(regions)]
				rows := c.Nodes["lyon-1"].Node.Placement().Explain(placement.Request{Room: "standup", Region: region})
				if rows[0].Full() {
					break
				}
				if viewers == 10*len(names) {
					t.Fatalf("no node is full with %v", on)
				}
				cl := c.Join(region+"-1", "standup", fmt.Sprintf("viewer-%d", viewers))
				cl.WaitPackets(camera.Info.Sid, 30)
				on[livekit.NodeOf(cl.Join().Participant)]++
				if viewers%len(regions) == len(regions)-1 {
					time.Sleep(4 * time.Second) // let the load reports reach all nodes
				}
			}
			t.Logf("%d participants: %v", viewers, on)
			if len(on) != len(names) {
				t.Errorf("%d of %d nodes serve participants", len(on), len(names))
			}
			for _, n := range on {
				viewers -= max(n-7, 0) // they joined between two load reports, and make the node shed video
			}
			t.Logf("%d of them fit", viewers)
		})
		return viewers
	}
	three := carried("paris/1", "lyon/1", "brest/1")
	six := carried("paris/1", "lyon/1", "brest/1", "paris/2", "lyon/2", "brest/2")
	if float64(six) < 1.8*float64(three) {
		t.Errorf("three nodes serve %d participants, and six %d", three, six)
	}
}
