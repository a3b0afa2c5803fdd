package rtc

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

// quietMeeting is a client that subscribes to an audio track and a video track, neither of which has sent media yet.
type quietMeeting struct {
	*testEnv
	down *downlinkPair
	mic  *track.Track
	cam  *track.Track
}

func (w *testEnv) quiet(silentPackets bool, trailer []byte) *quietMeeting {
	w.t.Helper()
	w.silentPackets = silentPackets
	m := &quietMeeting{
		testEnv: w, down: w.downlink(),
		mic: track.New("TR_AM", relay.Audio, webrtc.MimeTypeOpus, track.WithClock(w.now)),
		cam: track.New("TR_VC", relay.Video, webrtc.MimeTypeVP8, track.WithClock(w.now)),
	}
	mic := watchMic
	mic.Trailer = trailer
	for _, s := range []struct {
		down Down
		t    *track.Track
	}{{mic, m.mic}, {watchCam, m.cam}} {
		_, err := m.down.peer.Subscribe(s.down, s.t)
		w.check(err)
	}
	w.wait("connected", func() bool { return m.down.last() == Connected })
	return m
}

func (m *quietMeeting) close() {
	m.check(m.down.pc.GracefulClose())
	m.testEnv.close()
	m.mic.Close()
	m.cam.Close()
}

// speak sends one second of audio and video.
func (m *quietMeeting) speak() {
	cam := &camera{now: m.now}
	for i := range 50 {
		p := relay.NewPacket()
		p.SSRC, p.Seq, p.Timestamp, p.Arrived = 5, uint16(40000+i), uint32(960*i), m.now()
		p.Payload = p.Buffer()[:copy(p.Buffer(), []byte{0x78, 1, 2, 3, 4})]
		m.mic.Push(p)
		m.cam.Push(cam.next())
		m.cam.Push(cam.next())
		time.Sleep(20 * time.Millisecond)
	}
}

func (m *quietMeeting) both() bool {
	in, _ := m.down.got("TR_AM")
	other, _ := m.down.got("TR_VC")
	return in != nil && other != nil
}

// gapless checks that sequence numbers are contiguous and that timestamps never decrease.
func gapless(t *testing.T, packets []rtp.Packet) {
	t.Helper()
	for i := 1; i < len(packets); i++ {
		a, b := packets[i-1], packets[i]
		if b.SequenceNumber != a.SequenceNumber+1 || int32(b.Timestamp-a.Timestamp) < 0 {
			t.Fatalf("packet %d: %d at %d after %d at %d", i, b.SequenceNumber, b.Timestamp, a.SequenceNumber, a.Timestamp)
		}
	}
}

// A client that only detects a track by its first packet gets one silent packet for an idle track. Later media
// continues that packet's sequence numbers and timestamps.
func TestIdleTrackSendsSilentPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestEnv(t).quiet(true, nil)
		defer m.close()
		m.wait("both tracks", m.both)
		const pause = 10 * time.Second
		time.Sleep(pause)
		_, audio := m.down.got("TR_AM")
		if len(audio) != 1 || !bytes.Equal(audio[0].Payload, silences[codec.Opus]) || audio[0].Padding {
			t.Fatalf("audio: %v", audio)
		}
		_, video := m.down.got("TR_VC")
		if len(video) != 1 || len(video[0].Payload) != 0 || !video[0].Padding {
			t.Fatalf("video: %v", video)
		}
		m.speak()
		_, audio = m.down.got("TR_AM")
		_, video = m.down.got("TR_VC")
		if len(audio) != 51 || len(video) != 101 {
			t.Fatalf("%d audio packets, %d video packets", len(audio), len(video))
		}
		gapless(t, audio)
		gapless(t, video)
		if video[1].Payload[6] != 0 || video[1].Timestamp == video[0].Timestamp {
			t.Errorf("the video starts with %v", video[1])
		}
		if d := audio[1].Timestamp - audio[0].Timestamp; d < 48*9000 || d > 48*11000 {
			t.Errorf("%d ticks of silence in %v", d, pause)
		}
	})
}

// A silent packet is resent if it was lost, but not once the client has reported it.
func TestLostSilentPacketIsResent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		var lost atomic.Int64
		w.router.AddChunkFilter(func(c vnet.Chunk) bool {
			b := c.UserData()
			ip, _ := c.SourceAddr().(*net.UDPAddr)
			media := len(b) > 12 && b[0]>>6 == 2 && (b[1] < 192 || b[1] > 223)
			return !media || ip == nil || ip.IP.String() != serverIP || lost.Add(1) > 4
		})
		m := w.quiet(true, nil)
		defer m.close()
		m.wait("both tracks", m.both)
		m.speak()
		if n := lost.Load(); n < 6 {
			t.Fatalf("%d packets of media", n)
		}
		for _, sid := range []string{"TR_AM", "TR_VC"} {
			_, packets := m.down.got(sid)
			gapless(t, packets)
		}
	})
}

// On an encrypted audio track, the silent packet has the trailer by which clients recognize server-generated frames.
func TestSilentPacketForEncryptedAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestEnv(t).quiet(true, []byte("trailer"))
		defer m.close()
		m.wait("both tracks", m.both)
		_, audio := m.down.got("TR_AM")
		if want := append(bytes.Clone(silences[codec.Opus]), "trailer"...); !bytes.Equal(audio[0].Payload, want) {
			t.Errorf("%x, want %x", audio[0].Payload, want)
		}
	})
}

// Browsers learn about tracks from the SDP, so they get no silent packets.
func TestNoSilentPacketsForBrowsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newTestEnv(t).quiet(false, nil)
		defer m.close()
		time.Sleep(10 * time.Second)
		m.speak()
		_, audio := m.down.got("TR_AM")
		_, video := m.down.got("TR_VC")
		if len(audio) != 50 || len(video) != 100 {
			t.Errorf("%d audio packets, %d video packets", len(audio), len(video))
		}
	})
}
