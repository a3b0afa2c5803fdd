package attack

import (
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/bench/integration"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// In this file, the attackers connect to one node, and the meeting runs on two other nodes in different regions.
var mesh = []string{node, "lyon", "brest"}

// linkBytes returns the number of bytes that one node has sent to another.
func (s *fixture) linkBytes(from, to string) uint64 {
	return s.c.Net.Stats("node-"+from, "node-"+to).SentBytes
}

// NACKs are answered by the subscriber's own node, so a NACK flood causes no extra traffic from the publisher's node.
func TestNACKStormAcrossNodes(t *testing.T) {
	runAttackOn(t, mesh, func(s *fixture) {
		guest, ssrc := s.watcher("guest")
		newest := s.newest(netip.MustParseAddr("10.1.0.4"), ssrc)
		time.Sleep(5 * time.Second)
		const during = 5 * time.Second
		before := s.linkBytes("lyon", node)
		time.Sleep(during)
		usual := s.linkBytes("lyon", node) - before
		before = s.linkBytes("lyon", node)
		for range 500 {
			s.check(guest.Subscriber().WriteRTCP([]rtcp.Packet{nackBefore(ssrc, uint16(newest.Load()))}))
			time.Sleep(during / 500)
		}
		if got := s.linkBytes("lyon", node) - before; got > usual+usual/5 {
			t.Errorf("%d bytes came over the link during the storm, %d before it", got, usual)
		}
	})
}

// Out of thousands of keyframe requests, the attacker's node forwards at most one per layer every 500 ms, and the
// publisher receives no more than that.
func TestKeyframeStormAcrossNodes(t *testing.T) {
	runAttackOn(t, mesh, func(s *fixture) {
		guest, ssrc := s.watcher("guest")
		time.Sleep(time.Second)
		before := s.video().sent.Keyframes.Load()
		for range 3000 {
			s.check(guest.Subscriber().WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: ssrc}}))
			time.Sleep(time.Millisecond)
		}
		if got := s.video().sent.Keyframes.Load() - before; got > keyframesIn(3*time.Second) || got == 0 {
			t.Errorf("the publisher got %d requests in 3 s, want at most %d", got, keyframesIn(3*time.Second))
		}
	})
}

// 149 subscribers on one node simultaneously request a keyframe from a publisher on another node.
func TestKeyframeCrowdAcrossNodes(t *testing.T) {
	fasttest.OnlyIfFull(t)
	runAttackOn(t, mesh, func(s *fixture) {
		const crowd = 149
		type one struct {
			c    *integration.Client
			ssrc uint32
		}
		all := make([]one, crowd)
		var coming sync.WaitGroup
		for i := range crowd {
			coming.Go(func() {
				all[i].c = s.c.JoinWith(node, victims, fmt.Sprint("guest-", i), client.Options{NoAutoSubscribe: true})
			})
			time.Sleep(10 * time.Millisecond)
		}
		coming.Wait()
		sid := s.video().sent.Info.Sid
		for _, w := range all {
			w.c.Subscribe(true, sid)
		}
		for i, w := range all {
			w.c.WaitPackets(sid, 5)
			all[i].ssrc = s.ssrcOf(w.c, sid)
		}
		time.Sleep(2 * time.Second) // let the keyframe requests caused by the joins finish
		before := s.video().sent.Keyframes.Load()
		for _, w := range all {
			s.check(w.c.Subscriber().WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: w.ssrc}}))
			time.Sleep(100 * time.Millisecond / crowd)
		}
		time.Sleep(time.Second)
		if got := s.video().sent.Keyframes.Load() - before; got > 2 || got == 0 {
			t.Errorf("the publisher got %d requests, want one or two", got)
		}
	})
}

// A node rate-limits a flood of data messages before relaying them to other nodes.
func TestDataFloodAcrossNodes(t *testing.T) {
	fasttest.OnlyIfFull(t)
	runAttackOn(t, mesh, func(s *fixture) {
		probe := s.newDataProbe()
		eve := s.join(victims, "eve")
		eve.OpenData()
		const seconds, each = 3, 10
		for ms := range seconds * 1000 {
			for range each {
				eve.SendData(ms%2 == 0, []byte("spam"))
			}
			if ms%50 == 0 {
				probe.send()
			}
			time.Sleep(time.Millisecond)
			probe.receive()
		}
		for range 100 {
			time.Sleep(10 * time.Millisecond)
			probe.receive()
		}
		probe.verify()
		if spam, limit := probe.read-probe.fromAnn, 2*(300+(seconds+1)*300); spam > limit || spam == 0 {
			t.Errorf("%d of %d messages of the flood came to bob, want at most %d", spam, seconds*1000*each, limit)
		}
		s.wantRefused("backlog", 300)
	})
}

// A client changes its metadata continuously. Other nodes and their clients receive only some of the updates, always
// including the last one.
func TestUpdateFloodAcrossNodes(t *testing.T) {
	fasttest.OnlyIfFull(t)
	runAttackOn(t, mesh, func(s *fixture) {
		signalledBytes := func() uint64 {
			return s.c.Net.Stats("node-lyon", "client-1").StreamBytes + s.c.Net.Stats("node-brest", "client-2").StreamBytes
		}
		eve := s.joinWithMetadataGrant("eve")
		time.Sleep(time.Second)
		before, links := signalledBytes(), s.linkBytes(node, "lyon")+s.linkBytes(node, "brest")
		start := time.Now()
		for i := range 300 {
			eve.Send(update("", fmt.Sprint(i)+strings.Repeat("m", 60<<10), nil)) // throttled by signal.byteRate
			time.Sleep(10 * time.Millisecond)
		}
		eve.Send(update("", "the last", nil))
		seconds := int(time.Since(start)/time.Second) + 1
		// Updates to clients have the same limit as in TestUpdateFlood. Each inter-node link has a similar limit.
		if got, limit := signalledBytes()-before, uint64(2*(seconds*32<<10+256<<10+128<<10+64<<10)); got > limit {
			t.Errorf("%d bytes of updates in %d s, want at most %d", got, seconds, limit)
		}
		if got, limit := s.linkBytes(node, "lyon")+s.linkBytes(node, "brest")-links, uint64(2*(seconds*64<<10+512<<10)); got > limit {
			t.Errorf("%d bytes over links in %d s, want at most %d", got, seconds, limit)
		}
		time.Sleep(10 * time.Second)
		for _, c := range []*integration.Client{s.ann, s.bob} {
			if p := c.Participants()["eve"]; p == nil || p.Metadata != "the last" {
				t.Error("the last change was not delivered")
			}
		}
	})
}

// A client repeatedly publishes and unpublishes tracks, each of which must be announced to all nodes and negotiated
// with all clients.
func TestTrackChurnAcrossNodes(t *testing.T) {
	runAttackOn(t, mesh, func(s *fixture) {
		eve := s.join(victims, "eve")
		for i := range 20 {
			id := fmt.Sprint("churn-", i)
			track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, id, "churn")
			s.check(err)
			eve.PublishTrack(track, &livekit.AddTrackRequest{
				Cid: id, Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_SCREEN_SHARE_AUDIO,
			})
			time.Sleep(200 * time.Millisecond)
			for _, sender := range eve.Publisher().GetSenders() {
				if sender.Track() != nil && sender.Track().ID() == id {
					s.check(eve.Publisher().RemoveTrack(sender))
				}
			}
		}
		time.Sleep(5 * time.Second)
		for _, c := range []*integration.Client{s.ann, s.bob} {
			if n := len(c.Participants()["eve"].GetTracks()); n > 1 { // one may remain: the last removal is never negotiated
				t.Errorf("%d tracks are left", n)
			}
		}
	})
}
