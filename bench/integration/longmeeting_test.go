package integration

import (
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/nack"
	"github.com/pion/webrtc/v4"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/proto/livekit"
)

const (
	// slideInterval is how long each slide is shown, which stretches the meeting over two hours.
	slideInterval = 3 * time.Minute
	// A frame is one packet, so the packet rate of moving video needs a high frame rate.
	stillFPS, movingFPS = 1, 500
	// screenPayloadSize makes the screen's datagrams larger than any other that longMeeting drops.
	screenPayloadSize = 250
	// burstSize is the number of consecutive datagrams that are lost.
	burstSize = 30
	// halfCycle is more than half of the range of sequence numbers, beyond which a stored one compares wrongly.
	halfCycle = 34_000
)

// longMeeting is a screen share from Paris to Lyon. The screen is still most of the time, which keeps hours cheap.
type longMeeting struct {
	c                 *Cluster
	presenter, viewer *Client
	screen            *client.Published
	started           time.Time
	slides            int
}

// singleNACKAPI configures a client to request each lost packet once. By default pion repeats a NACK even after the RTX
// packet has arrived, which a node takes for an outage, and it rejects packets that are more than 64 behind.
func singleNACKAPI(c *Cluster, region string) *webrtc.API {
	media, interceptors := new(webrtc.MediaEngine), new(interceptor.Registry)
	check(c.t, media.RegisterDefaultCodecs())
	check(c.t, webrtc.ConfigureRTCPReports(interceptors))
	check(c.t, webrtc.ConfigureTWCCSender(media, interceptors))
	generator, err := nack.NewGeneratorInterceptor(nack.GeneratorMaxNacksPerPacket(1))
	check(c.t, err)
	interceptors.Add(generator)
	var s webrtc.SettingEngine
	s.SetSRTPReplayProtectionWindow(1024) // as in libwebrtc
	s.SetNet(c.newHost(region).Pion())
	s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.DisableCloseByDTLS(true)
	return webrtc.NewAPI(webrtc.WithMediaEngine(media), webrtc.WithInterceptorRegistry(interceptors), webrtc.WithSettingEngine(s))
}

// loseBurst drops consecutive datagrams on the uplink (hop 0), between the nodes (1) or on the downlink (2).
func (m *longMeeting) loseBurst(hop int) {
	paris, lyon := m.c.Nodes["paris"].Host.IP(), m.c.Nodes["lyon"].Host.IP()
	var matched atomic.Int32
	m.c.Net.Drop(func(from, to netip.AddrPort, payload []byte) bool {
		source, target := from.Addr().AsSlice(), to.Addr().AsSlice()
		onHop := [...]bool{
			!lyon.Equal(source) && paris.Equal(target),
			paris.Equal(source) && lyon.Equal(target),
			lyon.Equal(source) && !paris.Equal(target),
		}
		return onHop[hop] && len(payload) > screenPayloadSize && matched.Add(1) <= burstSize
	})
	m.c.waitFor(time.Second, "a burst loss", func() bool { return matched.Load() > burstSize })
	m.c.Net.Drop(nil)
}

// present shows one slide after another until the given number of packets has been sent. Each change of slide suffers
// a burst loss, which must be repaired without a keyframe.
func (m *longMeeting) present(packets uint64) {
	m.c.t.Helper()
	m.viewer.More(m.screen.Info.Sid, 5)
	got, sent := m.viewer.Track(m.screen.Info.Sid), &m.screen.Sent[0]
	keyframes := m.screen.Keyframes.Load()
	for end := sent.Load() + packets; sent.Load() < end; m.slides++ {
		behind := int64(sent.Load() - got.Packets.Load())
		m.screen.SetFrameRate(movingFPS)
		time.Sleep(3 * time.Second)
		m.loseBurst(m.slides % 3)
		time.Sleep(2 * time.Second)
		m.screen.SetFrameRate(stillFPS)
		time.Sleep(slideInterval + time.Second/2)
		unsent, requests := int64(sent.Load()-got.Packets.Load())-behind, m.screen.Keyframes.Load()-keyframes
		if got.Missing.Load() != 0 || unsent > 1 || requests != 0 || got.Corrupt.Load()+got.Disorder.Load() != 0 {
			m.logDrops()
			m.c.t.Fatalf("after %v and %d packets, loss on hop %d: %d missing, %d not forwarded, %d corrupt, %d misnumbered, %d keyframe requests",
				time.Since(m.started), sent.Load(), m.slides%3, got.Missing.Load(), unsent, got.Corrupt.Load(), got.Disorder.Load(), requests)
		}
	}
}

func (m *longMeeting) logDrops() {
	for node := range m.c.Nodes {
		for name, n := range m.c.Metrics(node) {
			if n > 0 && (strings.Contains(name, "drop") || strings.Contains(name, "maille_link")) {
				m.c.t.Log(node, name, n)
			}
		}
	}
}

// interrupt keeps a track from the viewer while the presenter sends halfCycle packets of it.
func (m *longMeeting) interrupt(track *client.Published, rate time.Duration, set func(off bool)) {
	m.c.t.Helper()
	sid := track.Info.Sid
	m.viewer.More(sid, 50)
	set(true)
	time.Sleep(time.Second)
	before := m.viewer.Packets(sid)
	time.Sleep(halfCycle * time.Second / rate)
	if n := m.viewer.Packets(sid) - before; n != 0 {
		m.c.t.Fatalf("%d packets arrived during the interruption", n)
	}
	set(false)
	m.c.waitFor(time.Second, "the track resumes", func() bool { return m.viewer.Packets(sid) > before+20 })
	if n := m.viewer.Track(sid).Missing.Load(); n != 0 {
		m.c.t.Fatalf("%d packets are missing after the interruption", n)
	}
}

// Sequence numbers, picture IDs and transport-cc numbers wrap on every hop, with no keyframe for a whole cycle.
func TestLongMeetingWrapsCounters(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 431, 20*time.Millisecond, "paris", "lyon")
		c.Single = true
		c.Net.Resolution(5 * time.Millisecond)
		m := &longMeeting{c: c, started: time.Now(), presenter: c.Join("paris", "talk", "ann")}
		m.viewer = c.JoinWith("lyon", "talk", "bob", client.Options{API: singleNACKAPI(c, "lyon")})
		m.screen = m.presenter.PublishVideo(1, stillFPS, 4*screenPayloadSize) // the lowest encoding has a quarter of the size
		sid := m.screen.Info.Sid
		m.present(2 * halfCycle)

		mute := func(off bool) { m.presenter.Mute(sid, off) }
		pause := func(off bool) {
			m.viewer.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{
				TrackSetting: &livekit.UpdateTrackSettings{TrackSids: []string{sid}, Disabled: off},
			}})
		}
		for _, set := range []func(bool){mute, pause} {
			m.screen.SetFrameRate(movingFPS)
			m.interrupt(m.screen, movingFPS, set)
			m.present(halfCycle / 4)
		}

		voice := m.presenter.PublishAudio(20)
		m.interrupt(voice, 50, func(off bool) { m.presenter.Mute(voice.Info.Sid, off) })
		m.presenter.Stays()
		m.viewer.Stays()
		t.Logf("%v, %d burst losses, %d keyframe requests", time.Since(m.started), m.slides, m.screen.Keyframes.Load())
	})
}
