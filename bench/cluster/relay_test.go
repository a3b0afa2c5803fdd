package cluster

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	adminpb "maille/proto/admin"
)

// crossing has the counters of one track on one link.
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

// crossed counts the packets of some tracks and links.
func (c *Cluster) crossed(node, room string, of func(crossing) bool) (n uint64) {
	c.t.Helper()
	for _, x := range crossings(c.Show(node, room)) {
		if of(x) {
			n += x.packets
		}
	}
	return n
}

// With two nodes in each of three regions and subscribers on all of them, each layer crosses from
// one region to another once.
func TestOneCopyPerRegionPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11, 20*time.Millisecond, "paris/1", "paris/2", "lyon/1", "lyon/2", "brest/1", "brest/2")
		people := c.Spread("standup")
		speaker := people["paris-2"]
		a := speaker.PublishAudio(20)
		v := speaker.PublishVideo(3, 30, 1000)
		for node, cl := range people {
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
					got[key] = people[region(x.to)+"-1"].Track(x.track).Bytes.Load()
				}
			}
			return pairs, bytes, got
		}
		time.Sleep(5 * time.Second) // lower layers from the beginning are no longer sent
		_, bytesBefore, gotBefore := measure()
		time.Sleep(10 * time.Second)
		pairs, bytes, got := measure()
		for _, to := range []string{"lyon", "brest"} {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				key := "paris->" + to + " " + sid
				if pairs[key] != 1 {
					t.Errorf("%s crosses %d times, want once", key, pairs[key])
				}
				// What a client watches is one copy of the layers demanded.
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

// While the path between two regions is cut, media goes through the third region. Then it uses
// the direct path again.
func TestGoesAroundACut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 12, 20*time.Millisecond, "paris", "lyon", "brest")
		people := make(map[string]*Client)
		for name := range c.Nodes {
			people[name] = c.Join(name, "standup", "in-"+name)
		}
		a := people["paris"].PublishAudio(20)
		v := people["paris"].PublishVideo(1, 30, 1000)
		lyon := people["lyon"]
		lyon.WaitPackets(v.Info.Sid, 50)
		lyon.WaitPackets(a.Info.Sid, 50)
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
		sound, picture := lyon.Track(a.Info.Sid), lyon.Track(v.Info.Sid)
		// What was sent and did not come, with what is on its way: fewer by the shorter one.
		unheard := func() int64 { return int64(a.Sent[0].Load() - sound.Packets.Load()) }
		unseen := func() int64 { return int64(v.Sent[0].Load() - picture.Packets.Load()) }
		heard, seen := unheard(), unseen()
		sound.Longest.Store(0)
		picture.Longest.Store(0)
		c.Net.Heal("paris", "lyon")
		c.within(patience, "the direct path", func() bool {
			return c.crossed("lyon", "standup", func(x crossing) bool { return x.from == "paris" && x.to == "lyon" }) > 100
		})
		time.Sleep(2 * time.Second)
		// The old route ends after packets have arrived on the direct one.
		if n := unheard() - heard; n > 0 {
			t.Errorf("%d packets of sound missing after the change back", n)
		}
		if n := unseen() - seen; n > 0 {
			t.Errorf("%d packets of video missing after the change back", n)
		}
		if gap := time.Duration(max(sound.Longest.Load(), picture.Longest.Load())); gap > 100*time.Millisecond {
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

// The gateway node of a region fails. The other nodes of the region then get tracks directly from
// the publisher's node, and other participants notice nothing. If only the process dies, the
// reset connections show it at once.
func TestGatewayDies(t *testing.T) {
	t.Run("the host vanishes", func(t *testing.T) { gatewayDies(t, (*Cluster).Kill, 1500*time.Millisecond) })
	t.Run("the process dies", func(t *testing.T) { gatewayDies(t, (*Cluster).Crash, 500*time.Millisecond) })
}

func gatewayDies(t *testing.T, dies func(c *Cluster, name string), within time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 14, 20*time.Millisecond, "paris", "lyon/1", "lyon/2", "brest")
		people := c.Spread("standup")
		a := people["paris"].PublishAudio(20)
		v := people["paris"].PublishVideo(1, 30, 1000)
		for node, cl := range people {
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
				people[node].Track(sid).Longest.Store(0)
			}
		}
		had := people["brest"].Track(a.Info.Sid).Packets.Load()
		dies(c, gateway)
		time.Sleep(10 * time.Second)
		for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
			if gap := time.Duration(people[other].Track(sid).Longest.Load()); gap > within {
				t.Errorf("%s: nothing of %s for %s, want within %s", other, sid, gap, within)
			} else {
				t.Logf("%s: nothing of %s for %s", other, sid, gap)
			}
			if gap := time.Duration(people["brest"].Track(sid).Longest.Load()); gap > 100*time.Millisecond {
				t.Errorf("brest: nothing of %s for %s", sid, gap)
			}
		}
		if n := people["brest"].Track(a.Info.Sid).Packets.Load() - had; n < 495 {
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

// End-to-end encrypted payloads arrive unchanged through three nodes and a path with loss, except
// for the picture IDs that the last node rewrites.
func TestPayloadIsOpaque(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 13, 20*time.Millisecond, "paris", "lyon/1", "lyon/2")
		c.Net.Path("paris", "lyon", sim.Path{Delay: 20 * time.Millisecond, Loss: 0.03, Reorder: 0.02, Duplicate: 0.01})
		people := c.Spread("standup")
		a := people["paris"].PublishAudio(20)
		v := people["paris"].PublishVideo(3, 30, 1150)
		for _, node := range []string{"lyon-1", "lyon-2"} {
			for _, sid := range []string{a.Info.Sid, v.Info.Sid} {
				people[node].WaitPackets(sid, 400)
				if n := people[node].Track(sid).Corrupt.Load(); n > 0 {
					t.Errorf("%s: %d payloads of %s were changed", node, n, sid)
				}
			}
		}
	})
}

// New subscribers get the packets since the last keyframe from their own node or the one before
// it, also if the wanted layer is not sent. The publisher gets no keyframe request.
func TestNewcomersCostNoKeyframe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 15, 20*time.Millisecond, "paris/1", "paris/2", "lyon/1", "lyon/2", "brest")
		ann := c.Join("paris-1", "standup", "ann")
		v := ann.PublishVideo(1, 60, 1000)
		time.Sleep(3 * time.Second) // the first keyframe is too old to begin with
		first := c.Join("lyon-1", "standup", "first")
		first.WaitPackets(v.Info.Sid, 1)
		asked, keys := v.Keyframes.Load(), first.Track(v.Info.Sid).Keyframes.Load()
		began := time.Now()
		for _, node := range []string{"lyon-1", "lyon-2", "brest", "paris-1", "paris-2"} {
			cl := c.Join(node, "standup", "late-"+node)
			cl.WaitPackets(v.Info.Sid, 3)
			r := cl.Track(v.Info.Sid)
			if r.Keyframes.Load() == 0 || r.Gaps.Load() > 0 {
				t.Errorf("%s: %d keyframes, %d packets missing", node, r.Keyframes.Load(), r.Gaps.Load())
			}
		}
		t.Logf("all see a picture %s after the first", time.Since(began))
		if n := v.Keyframes.Load() - asked; n > 0 {
			t.Errorf("the publisher was asked for %d keyframes more", n)
		}
		if n := first.Track(v.Info.Sid).Keyframes.Load() - keys; n > 0 {
			t.Errorf("%d keyframes more were sent", n)
		}
	})
}
