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

	"maille/bench/cluster"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

// The attackers of this file are on one node, and the meeting is on two others in other regions.
var mesh = []string{node, "lyon", "brest"}

// linked counts the bytes between two nodes.
func (s *siege) linked(from, to string) uint64 {
	return s.c.Net.Stats("node-"+from, "node-"+to).SentBytes
}

// The nearest node answers NACKs. Endless NACKs of a client cause no traffic to the publisher's
// node.
func TestNACKStormAcross(t *testing.T) {
	besiegeFrom(t, mesh, func(s *siege) {
		guest, ssrc := s.watcher("guest")
		newest := s.newest(netip.MustParseAddr("10.1.0.4"), ssrc)
		time.Sleep(5 * time.Second)
		const during = 5 * time.Second
		before := s.linked("lyon", node)
		time.Sleep(during)
		usual := s.linked("lyon", node) - before
		before = s.linked("lyon", node)
		for range 500 {
			s.check(guest.Subscriber().WriteRTCP([]rtcp.Packet{nackBefore(ssrc, uint16(newest.Load()))}))
			time.Sleep(during / 500)
		}
		if got := s.linked("lyon", node) - before; got > usual+usual/5 {
			t.Errorf("%d bytes came over the link during the storm, %d before it", got, usual)
		}
	})
}

// Of thousands of keyframe requests, the attacker's node forwards one for each layer in half a
// second, and the publisher gets no more.
func TestKeyframeStormAcross(t *testing.T) {
	besiegeFrom(t, mesh, func(s *siege) {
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

// 149 subscribers on one node request a keyframe of a publisher on another node at the same time.
func TestKeyframeCrowdAcross(t *testing.T) {
	besiegeFrom(t, mesh, func(s *siege) {
		const crowd = 149
		type one struct {
			c    *cluster.Client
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
		time.Sleep(2 * time.Second) // the keyframe requests after the joins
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

// A node limits the rate of a flood of data messages before it sends them to other nodes.
func TestDataFloodAcross(t *testing.T) {
	besiegeFrom(t, mesh, func(s *siege) {
		talk := s.talk()
		eve := s.join(victims, "eve")
		eve.OpenData()
		const seconds, each = 3, 10
		for ms := range seconds * 1000 {
			for range each {
				eve.SendData(ms%2 == 0, []byte("spam"))
			}
			if ms%50 == 0 {
				talk.say()
			}
			time.Sleep(time.Millisecond)
			talk.listen()
		}
		for range 100 {
			time.Sleep(10 * time.Millisecond)
			talk.listen()
		}
		talk.verify()
		if spam, most := talk.read-talk.heard, 2*(300+(seconds+1)*300); spam > most || spam == 0 {
			t.Errorf("%d of %d messages of the flood came to bob, want at most %d", spam, seconds*1000*each, most)
		}
		s.wantRefused("backlog", 300)
	})
}

// A client changes its metadata all the time. Other nodes and their clients get only some of the
// changes, and the last one.
func TestNewsFloodAcross(t *testing.T) {
	besiegeFrom(t, mesh, func(s *siege) {
		told := func() uint64 {
			return s.c.Net.Stats("node-lyon", "client-1").StreamBytes + s.c.Net.Stats("node-brest", "client-2").StreamBytes
		}
		eve := s.talkative("eve")
		time.Sleep(time.Second)
		before, links := told(), s.linked(node, "lyon")+s.linked(node, "brest")
		start := time.Now()
		for i := range 300 {
			eve.Send(update("", fmt.Sprint(i)+strings.Repeat("m", 60<<10), nil)) // waits: signal.byteRate
			time.Sleep(10 * time.Millisecond)
		}
		eve.Send(update("", "the last", nil))
		seconds := int(time.Since(start)/time.Second) + 1
		// As TestNewsFlood for clients; between nodes as much for each.
		if got, most := told()-before, uint64(2*(seconds*32<<10+256<<10+128<<10+64<<10)); got > most {
			t.Errorf("%d bytes of news in %d s, want at most %d", got, seconds, most)
		}
		if got, most := s.linked(node, "lyon")+s.linked(node, "brest")-links, uint64(2*(seconds*64<<10+512<<10)); got > most {
			t.Errorf("%d bytes over links in %d s, want at most %d", got, seconds, most)
		}
		time.Sleep(10 * time.Second)
		for _, c := range []*cluster.Client{s.ann, s.bob} {
			if p := c.Participants()["eve"]; p == nil || p.Metadata != "the last" {
				t.Error("the last change was not told")
			}
		}
	})
}

// A client publishes and unpublishes tracks all the time, which all nodes and clients must learn
// and negotiate.
func TestTrackChurnAcross(t *testing.T) {
	besiegeFrom(t, mesh, func(s *siege) {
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
		for _, c := range []*cluster.Client{s.ann, s.bob} {
			if n := len(c.Participants()["eve"].GetTracks()); n > 1 { // the last has no offer after it
				t.Errorf("%d tracks are left", n)
			}
		}
	})
}
