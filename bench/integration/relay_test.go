package integration

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	adminpb "maille/proto/admin"
)

// crossing holds the traffic counters of one track on one inter-node link.
type crossing struct {
	from, to, track string
	packets, bytes  uint64
}

func crossings(shown *adminpb.RoomShowResponse) []crossing {
	var out []crossing
	for _, n := range shown.Nodes {
		for _, tr := range n.Tracks {
			for _, x := range tr.Crossings {
				if x.Direction == "out" && x.Packets > 0 {
					out = append(out, crossing{n.Node, x.Peer, tr.Sid, x.Packets, x.Bytes})
				}
			}
		}
	}
	return out
}

// crossed returns the total packet count of the crossings that match the filter.
func (c *Cluster) crossed(node, room string, match func(crossing) bool) (n uint64) {
	c.t.Helper()
	for _, x := range crossings(c.Show(node, room)) {
		if match(x) {
			n += x.packets
		}
	}
	return n
}

// Three regions have two nodes each, and every node has subscribers. Only one copy of each layer is sent from one
// region to another.
func TestOneCopyPerRegionPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11, 20*time.Millisecond, "paris/1", "paris/2", "lyon/1", "lyon/2", "brest/1", "brest/2")
		clients := c.Spread("standup")
		speaker := clients["paris-2"]
		a := speaker.PublishAudio(20)
		v := speaker.PublishVideo(3, 30, 1000)
		for node, cl := range clients {
			if node == "paris-2" {
				continue
			}
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				cl.WaitPackets(sid, 200)
			}
		}
		region := func(node string) string { return c.Nodes[node].Region }
		measure := func() (pairs map[string]int, bytes, got map[string]uint64) {
			pairs, bytes, got = make(map[string]int), make(map[string]uint64), make(map[string]uint64)
			for _, x := range crossings(c.Show("brest-1", "standup")) {
				if region(x.from) != region(x.to) {
					key := region(x.from) + "->" + region(x.to) + " " + x.track
					pairs[key]++
					bytes[key] += x.bytes
					got[key] = clients[region(x.to)+"-1"].Track(x.track).Bytes.Load()
				}
			}
			return pairs, bytes, got
		}
		time.Sleep(5 * time.Second) // wait until the lower layers used at startup are no longer sent
		_, bytesBefore, gotBefore := measure()
		time.Sleep(10 * time.Second)
		pairs, bytes, got := measure()
		for _, to := range []string{"lyon", "brest"} {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				key := "paris->" + to + " " + sid
				if pairs[key] != 1 {
					t.Errorf("%s crosses %d times, want once", key, pairs[key])
				}
				// The inter-region traffic should equal what one client receives: a single copy of the subscribed
				// layers.
				ratio := float64(bytes[key]-bytesBefore[key]) / float64(got[key]-gotBefore[key])
				if ratio < 0.98 || ratio > 1.02 {
					t.Errorf("%s: bytes that cross are %.3f times what a client there gets", key, ratio)
				}
				delete(pairs, key)
			}
		}
		for key, n := range pairs {
			t.Errorf("%s crosses %d times, want never", key, n)
		}
	})
}

// While a link is down and takes no detour, the room's third node relays its media. That returns to the direct path
// when the link recovers.
func TestReroutesAroundLinkFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 12, 20*time.Millisecond, "paris", "lyon", "brest")
		clients := make(map[string]*Client)
		for name := range c.Nodes {
			clients[name] = c.Join(name, "standup", "in-"+name)
		}
		a := clients["paris"].PublishAudio(20)
		v := clients["paris"].PublishVideo(1, 30, 1000)
		lyon := clients["lyon"]
		lyon.WaitPackets(v.Info.Sid, 50)
		lyon.WaitPackets(a.Info.Sid, 50)
		c.withoutDetours()
		c.Net.Cut("paris", "lyon")
		cut := time.Now()
		had := lyon.Track(a.Info.Sid).Packets.Load()
		time.Sleep(100 * time.Millisecond)
		had = max(had, lyon.Track(a.Info.Sid).Packets.Load())
		lyon.WaitPackets(a.Info.Sid, had+10)
		if gap := time.Since(cut); gap > 2500*time.Millisecond {
			t.Errorf("around the cut after %s, want within 2.5 s", gap)
		} else {
			t.Logf("around the cut after %s", gap)
		}
		time.Sleep(5 * time.Second)
		audio, video := lyon.Track(a.Info.Sid), lyon.Track(v.Info.Sid)
		// Count the packets that were sent but not received. The count includes packets in flight, so it is lower on
		// the shorter path.
		unheard := func() int64 { return int64(a.Sent[0].Load() - audio.Packets.Load()) }
		unseen := func() int64 { return int64(v.Sent[0].Load() - video.Packets.Load()) }
		heard, seen := unheard(), unseen()
		audio.Longest.Store(0)
		video.Longest.Store(0)
		c.Net.Heal("paris", "lyon")
		c.waitFor(waitTimeout, "the direct path", func() bool {
			return c.crossed("lyon", "standup", func(x crossing) bool { return x.from == "paris" && x.to == "lyon" }) > 100
		})
		time.Sleep(2 * time.Second)
		// The old route is torn down only after packets arrive on the direct one, so nothing is lost.
		if n := unheard() - heard; n > 0 {
			t.Errorf("%d audio packets missing after switching back", n)
		}
		if n := unseen() - seen; n > 0 {
			t.Errorf("%d video packets missing after switching back", n)
		}
		if gap := time.Duration(max(audio.Longest.Load(), video.Longest.Load())); gap > 100*time.Millisecond {
			t.Errorf("nothing for %s on the way back", gap)
		}
		around := func() uint64 {
			return c.crossed("lyon", "standup", func(x crossing) bool { return x.from == "brest" && x.to == "lyon" })
		}
		before := around()
		time.Sleep(time.Second)
		if n := around(); n > before {
			t.Errorf("%d packets still go around", n-before)
		}
	})
}

// A region's gateway node fails. The region's other nodes then receive tracks directly from the publisher's node, and
// participants elsewhere are unaffected. If only the process dies, the TCP resets reveal the failure immediately.
func TestGatewayFailure(t *testing.T) {
	t.Run("the host vanishes", func(t *testing.T) { testGatewayFailure(t, (*Cluster).Kill, 1500*time.Millisecond) })
	t.Run("the process dies", func(t *testing.T) { testGatewayFailure(t, (*Cluster).Crash, 500*time.Millisecond) })
}

func testGatewayFailure(t *testing.T, dies func(c *Cluster, name string), maxGap time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 14, 20*time.Millisecond, "paris", "lyon/1", "lyon/2", "brest")
		clients := c.Spread("standup")
		a := clients["paris"].PublishAudio(20)
		v := clients["paris"].PublishVideo(1, 30, 1000)
		for node, cl := range clients {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				if node == "paris" {
					continue
				}
				cl.WaitPackets(sid, 100)
			}
		}
		gateway := ""
		for _, x := range crossings(c.Show("brest", "standup")) {
			if x.from == "paris" && x.track == a.Info.Sid && x.to != "brest" {
				gateway = x.to
			}
		}
		other := map[string]string{"lyon-1": "lyon-2", "lyon-2": "lyon-1"}[gateway]
		if other == "" {
			t.Fatalf("lyon's gateway is %q", gateway)
		}
		for _, node := range []string{other, "brest"} {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				clients[node].Track(sid).Longest.Store(0)
			}
		}
		had := clients["brest"].Track(a.Info.Sid).Packets.Load()
		dies(c, gateway)
		time.Sleep(10 * time.Second)
		for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
			if gap := time.Duration(clients[other].Track(sid).Longest.Load()); gap > maxGap {
				t.Errorf("%s: nothing of %s for %s, want within %s", other, sid, gap, maxGap)
			} else {
				t.Logf("%s: nothing of %s for %s", other, sid, gap)
			}
			if gap := time.Duration(clients["brest"].Track(sid).Longest.Load()); gap > 100*time.Millisecond {
				t.Errorf("brest: nothing of %s for %s", sid, gap)
			}
		}
		if n := clients["brest"].Track(a.Info.Sid).Packets.Load() - had; n < 495 {
			t.Errorf("brest heard %d of 500 packets", n)
		}
		straight := make(map[string]int)
		for _, x := range crossings(c.Show("brest", "standup")) {
			if x.to != gateway {
				straight[x.from+"->"+x.to+" "+x.track]++
			}
		}
		want := make(map[string]int)
		for _, to := range []string{other, "brest"} {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				want["paris->"+to+" "+sid] = 1
			}
		}
		if !maps.Equal(straight, want) {
			t.Errorf("crossings %v, want %v", straight, want)
		}
	})
}

// End-to-end encrypted payloads arrive unchanged through three nodes and a lossy link, except for the picture IDs,
// which the last node rewrites.
func TestPayloadIsOpaque(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 13, 20*time.Millisecond, "paris", "lyon/1", "lyon/2")
		c.Net.Path("paris", "lyon", sim.Path{Delay: 20 * time.Millisecond, Loss: 0.03, Reorder: 0.02, Duplicate: 0.01})
		clients := c.Spread("standup")
		a := clients["paris"].PublishAudio(20)
		v := clients["paris"].PublishVideo(3, 30, 1150)
		for _, node := range []string{"lyon-1", "lyon-2"} {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				clients[node].WaitPackets(sid, 400)
				if n := clients[node].Track(sid).Corrupt.Load(); n > 0 {
					t.Errorf("%s: %d payloads of %s were changed", node, n, sid)
				}
			}
		}
	})
}

// A new subscriber starts with the packets that its own node or the upstream node has cached since the last keyframe,
// even if the layer that it wants is not being sent. The publisher receives no keyframe request.
func TestNewSubscribersNeedNoKeyframeRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 15, 20*time.Millisecond, "paris/1", "paris/2", "lyon/1", "lyon/2", "brest")
		ann := c.Join("paris-1", "standup", "ann")
		v := ann.PublishVideo(1, 60, 1000)
		time.Sleep(3 * time.Second) // wait until the first keyframe is too old for new subscribers
		first := c.Join("lyon-1", "standup", "first")
		first.WaitPackets(v.Info.Sid, 1)
		asked, keys := v.Keyframes.Load(), first.Track(v.Info.Sid).Keyframes.Load()
		startedAt := time.Now()
		for _, node := range []string{"lyon-1", "lyon-2", "brest", "paris-1", "paris-2"} {
			cl := c.Join(node, "standup", "late-"+node)
			cl.WaitPackets(v.Info.Sid, 3)
			r := cl.Track(v.Info.Sid)
			if r.Keyframes.Load() == 0 || r.Gaps.Load() > 0 {
				t.Errorf("%s: %d keyframes, %d packets missing", node, r.Keyframes.Load(), r.Gaps.Load())
			}
		}
		t.Logf("all receive video %s after the first", time.Since(startedAt))
		if n := v.Keyframes.Load() - asked; n > 0 {
			t.Errorf("the publisher was asked for %d keyframes more", n)
		}
		if n := first.Track(v.Info.Sid).Keyframes.Load() - keys; n > 0 {
			t.Errorf("%d keyframes more were sent", n)
		}
	})
}
