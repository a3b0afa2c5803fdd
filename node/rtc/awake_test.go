package rtc

import (
	"runtime"
	"slices"
	"testing"

	"github.com/pion/rtcp"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/allocate"
)

func trafficOf(s *Subscriber) Traffic { return s.peer.Traffic()[s.down.Kind] }

func awakeSids(p *Peer) (sids []relay.TrackID) {
	for sid := range p.Awake {
		sids = append(sids, sid)
	}
	slices.Sort(sids)
	return sids
}

// speak sends n packets of 80 bytes on an audio track, and waits until the client's shard has forwarded them.
func (m *manualMeeting) speak(s *Subscriber, f *packetFeed, n int) {
	want := s.sent.Load() + uint64(n)
	f.at = m.clock.Load()
	for range n {
		f.push(s.track)
	}
	for sent, _ := s.Report(); sent < want; sent, _ = s.Report() {
		runtime.Gosched()
	}
}

func TestOnlySubscriptionsWithWorkAreVisited(t *testing.T) {
	m := newManualMeeting(40)
	p := m.join(t, nil)
	expect := func(when string, want ...relay.TrackID) {
		t.Helper()
		if got := awakeSids(p); !slices.Equal(got, want) {
			t.Fatalf("%s: awake are %v, want %v", when, got, want)
		}
	}
	if m.runJob(1e9, p); len(awakeSids(p)) != 20 {
		t.Fatalf("only the videos wait for a keyframe, but awake are %v", awakeSids(p))
	}
	if len(m.runJob(2*longPause, p)) > 0 {
		t.Error("the job of a peer without media is still scheduled")
	}
	expect("without media")

	m.speak(p.down.subs["TR_0"], newPacketFeed(webrtc.MimeTypeOpus, 80), 1)
	p.down.subs["TR_1"].Select(1, 3)
	p.down.subs["TR_3"].Pause(true)
	p.down.subs["TR_5"].Select(1, 3)
	p.Unsubscribe("TR_5")
	m.runJob(1e9, p)
	expect("after a packet and requests", "TR_0", "TR_1")
	m.runJob(longPause, p)
	expect("after silence")
	if s := p.down.subs["TR_0"]; s.active != nil {
		t.Error("the state of a sleeping subscription is kept")
	}
}

// The allocator does not see a sleeping video, so the video must not return at full quality on a link that is short of
// bandwidth. A video that the allocator limits stays awake, or it would never be upgraded.
func TestVideoWakesWithinTheBandwidth(t *testing.T) {
	m := newManualMeeting(4)
	p := m.join(t, nil)
	m.runJob(2*longPause, p)
	p.Limit(30_000)
	limited, sleeping := p.down.subs["TR_1"], p.down.subs["TR_3"]
	limited.Select(2, 3)
	if len(m.runJob(2*longPause, p)) == 0 || !p.Bandwidth().Short {
		t.Fatalf("a limited video went to sleep: %+v", p.Bandwidth())
	}
	if sleeping.Select(2, 3); sleeping.out.granted != (allocate.Choice{On: true}) {
		t.Errorf("woke with %+v", sleeping.out.granted)
	}
	p.Unsubscribe("TR_1")
	p.Unsubscribe("TR_3")
	if len(m.runJob(1e9, p)) > 0 || p.Bandwidth().Short {
		t.Errorf("without videos: %+v", p.Bandwidth())
	}
}

func TestTrafficCountsEachPacketOnce(t *testing.T) {
	m := newManualMeeting(1)
	p := m.join(t, nil)
	s, f := p.down.subs["TR_0"], newPacketFeed(webrtc.MimeTypeOpus, 80)
	expect := func(when string, subscriptions int, packets uint64) {
		t.Helper()
		if got := trafficOf(s); got.Subscriptions != subscriptions || got.Packets != packets || got.Bytes != 80*packets {
			t.Errorf("%s: %+v", when, got)
		}
	}
	m.speak(s, f, 3)
	expect("awake", 1, 3)
	m.speak(s, f, 2)
	m.runJob(2*longPause, p)
	expect("asleep", 1, 5)
	m.speak(s, f, 4)
	p.Unsubscribe("TR_0")
	expect("ended", 0, 9)
}

func TestReportsAllocateNothing(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector makes pools drop items")
	}
	m := newManualMeeting(4)
	p := m.join(t, nil)
	s := p.down.subs["TR_0"]
	m.speak(s, newPacketFeed(webrtc.MimeTypeOpus, 80), 1)
	s.track.Clock(relay.Clock{NTP: 1 << 32, Arrived: m.clock.Load()})
	blocks := []rtcp.ReceptionReport{{SSRC: 1, LastSequenceNumber: 1}, {SSRC: 3}}
	fromBrowser, err := rtcp.Marshal([]rtcp.Packet{
		&rtcp.SenderReport{SSRC: 99, Reports: blocks},
		&rtcp.ReceiverReport{Reports: blocks},
		rtcp.NewCNAMESourceDescription(99, "name"),
		&rtcp.TransportLayerNack{MediaSSRC: 3, Nacks: []rtcp.NackPair{{PacketID: 1, LostPackets: 3}}},
		&rtcp.PictureLossIndication{MediaSSRC: 3},
		&rtcp.ReceiverEstimatedMaximumBitrate{Bitrate: 1e7, SSRCs: []uint32{3}},
	})
	if err != nil {
		t.Fatal(err)
	}
	const runs = 100
	if n := testing.AllocsPerRun(runs, func() { fromClient{p}.Control(fromBrowser, 1) }); n > 0 {
		t.Errorf("%v allocations for the client's RTCP", n)
	}
	if n := testing.AllocsPerRun(runs, func() {
		s.active.reported = 0
		p.path.dirty.Store(true)
		p.sendReports(m.clock.Load())
	}); n > 0 || s.active.reportAt < runs {
		t.Errorf("%v allocations for each of %d sender reports", n, s.active.reportAt)
	}
}

func TestJobRunsWhenStalledLayerTimesOut(t *testing.T) {
	m := newManualMeeting(2)
	p := m.join(t, nil)
	s, last := p.down.subs["TR_1"], m.clock.Add(1e6)
	s.Select(1, 3)
	locked(&s.mu, func() {
		s.out.selector.Packet(&relay.Packet{
			Encoding: 1, Spatial: 1, Arrived: last, FrameStart: true, Keyframe: true, Payload: []byte{1},
		})
	})
	s.Stalled(relay.Spatial(0), m.clock.Add(400e6))
	next := p.sendReports(m.clock.Load())
	if next != last+500e6 {
		t.Errorf("the job runs %d ms after the last frame, want 500", (next-last)/1e6)
	}
}
