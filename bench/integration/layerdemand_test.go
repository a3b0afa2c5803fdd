package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// Participants publish in every region, and the subscribers on each region's two nodes request different layers. Each
// region receives exactly one copy of every layer that it subscribes to, and no other layers.
func TestOneCopyOfEachLayerDemanded(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 17, 20*time.Millisecond, "paris/1", "paris/2", "lyon/1", "lyon/2", "brest/1", "brest/2")
		clients := c.Spread("standup")
		region := func(node string) string { return c.Nodes[node].Region }
		const size = 1000
		cameras := make(map[string]*client.Published) // keyed by track SID
		home := make(map[string]string)               // region of each track
		var sids []string
		for _, node := range []string{"paris-1", "lyon-2", "brest-1"} {
			v := clients[node].PublishVideo(3, 30, size)
			cameras[v.Info.Sid], home[v.Info.Sid] = v, region(node)
			sids = append(sids, v.Info.Sid)
		}
		for node, cl := range clients {
			for _, sid := range sids {
				if home[sid] == region(node) {
					continue
				}
				cl.WaitPackets(sid, 50)
			}
			if node[len(node)-1] == '2' { // request the low layer, as for a small tile
				cl.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{
					TrackSetting: &livekit.UpdateTrackSettings{TrackSids: sids, Quality: livekit.VideoQuality_LOW},
				}})
			}
		}
		time.Sleep(20 * time.Second) // wait until the lower layers used at startup are no longer sent
		type pair struct{ from, to, track string }
		measure := func() (copies map[pair]int, bytes map[pair]uint64, sent map[string]uint64) {
			copies, bytes, sent = make(map[pair]int), make(map[pair]uint64), make(map[string]uint64)
			for _, x := range crossings(c.Show("brest-1", "standup")) {
				if p := (pair{region(x.from), region(x.to), x.track}); p.from != p.to {
					copies[p]++
					bytes[p] += x.bytes
				}
			}
			for sid, v := range cameras {
				sent[sid] = size/4*v.Sent[0].Load() + size*v.Sent[2].Load() // the lowest layer uses smaller packets
			}
			return copies, bytes, sent
		}
		_, bytesBefore, sentBefore := measure()
		time.Sleep(10 * time.Second)
		copies, bytes, sent := measure()
		for sid, from := range home {
			for _, to := range []string{"paris", "lyon", "brest"} {
				p := pair{from, to, sid}
				if to == from {
					continue
				}
				if copies[p] != 1 {
					t.Errorf("%v crosses %d times, want once", p, copies[p])
				}
				ratio := float64(bytes[p]-bytesBefore[p]) / float64(sent[sid]-sentBefore[sid])
				if ratio < 0.97 || ratio > 1.03 {
					t.Errorf("%v: %.3f times the two layers that are watched", p, ratio)
				}
				delete(copies, p)
			}
		}
		for p, n := range copies {
			t.Errorf("%v crosses %d times, want never", p, n)
		}
	})
}
