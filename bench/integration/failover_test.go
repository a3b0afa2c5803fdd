package integration

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// ssrcFromPayload is an interceptor that sets each packet's SSRC to the last four bytes of its payload. A browser keeps
// its SSRCs when it resumes on another node, whereas the test client needs a new peer connection, for which pion picks
// new random SSRCs.
type ssrcFromPayload struct{ interceptor.NoOp }

func (s *ssrcFromPayload) NewInterceptor(string) (interceptor.Interceptor, error) { return s, nil }

func (*ssrcFromPayload) BindLocalStream(_ *interceptor.StreamInfo, next interceptor.RTPWriter) interceptor.RTPWriter {
	return interceptor.RTPWriterFunc(func(h *rtp.Header, payload []byte, a interceptor.Attributes) (int, error) {
		h.SSRC = binary.BigEndian.Uint32(payload[len(payload)-4:])
		return next.Write(h, payload, a)
	})
}

// browser is a simulcast publisher that mimics libwebrtc: it sends the header extensions that identify an RTP stream
// only in the first packets.
type browser struct {
	*Client
	videos []*client.Published
	tracks [][]*webrtc.TrackLocalStaticRTP // indexed by video, then by layer
	frame  uint16
	// answers is the number of SDP answers received from the current node.
	answers atomic.Int32
}

// connect joins the room, or resumes the session if o.After is set.
func (b *browser) connect(c *Cluster, entry string, o client.Options) {
	c.t.Helper()
	engine, interceptors, settings := new(webrtc.MediaEngine), new(interceptor.Registry), webrtc.SettingEngine{}
	check(c.t, engine.RegisterDefaultCodecs())
	check(c.t, webrtc.ConfigureSimulcastExtensionHeaders(engine))
	interceptors.Add(new(ssrcFromPayload))
	settings.SetNet(c.newHost(c.Nodes[entry].Region).Pion())
	settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	settings.DisableCloseByDTLS(true)
	b.answers.Store(0)
	o.OnSignal = func(m *livekit.SignalResponse) {
		if m.GetAnswer() != nil {
			b.answers.Add(1)
		}
	}
	o.SDK = livekit.ClientInfo_JS
	o.API = webrtc.NewAPI(webrtc.WithMediaEngine(engine), webrtc.WithInterceptorRegistry(interceptors), webrtc.WithSettingEngine(settings))
	b.Client = c.join(c.Nodes[entry].Region, entry, "", o)
}

// publishSimulcast publishes VP8 with three layers. If sid is not empty, the video is published as the backup codec of
// that track.
func (b *browser) publishSimulcast(source livekit.TrackSource, sid string) string {
	b.c.t.Helper()
	cid := fmt.Sprint("video-", len(b.videos))
	req := &livekit.AddTrackRequest{
		Cid: cid, Sid: sid, Type: livekit.TrackType_VIDEO, Source: source, SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "vp8", Cid: cid}},
	}
	var layers []*webrtc.TrackLocalStaticRTP
	for i, rid := range []string{"q", "h", "f"} {
		t, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8}, cid, "camera", webrtc.WithRTPStreamID(rid))
		check(b.c.t, err)
		layers = append(layers, t)
		req.Layers = append(req.Layers, &livekit.VideoLayer{Quality: livekit.VideoQuality(i), Width: 320 << i, Height: 180 << i})
	}
	video := b.publish(func(ctx context.Context) (*client.Published, error) { return b.PublishEncodings(ctx, layers, req) })
	b.videos, b.tracks = append(b.videos, video), append(b.tracks, layers)
	return video.Info.Sid
}

// resumeOn resumes the session through another node, using a token issued by the previous node.
func (b *browser) resumeOn(entry, token string) {
	b.c.t.Helper()
	b.connect(b.c, entry, client.Options{Token: token, After: b.Client.Client})
	b.videos = try(b.Client, func(ctx context.Context) ([]*client.Published, error) { return b.Continue(ctx, b.videos) })
}

// payloadSize returns a different size for each layer of each video, so that subscribers can identify the layer that
// they receive.
func payloadSize(video, layer int) uint64 { return uint64(100 + 100*video + 10*layer) }

// send sends keyframes on the given number of layers of every video, lowest first, for two seconds.
func (b *browser) send(layers int, named bool) {
	b.c.t.Helper()
	const interval, frames = 50 * time.Millisecond, 40
	for range frames {
		b.frame++
		for v, video := range b.videos {
			for layer, track := range b.tracks[v][:layers] {
				payload := make([]byte, payloadSize(v, layer))
				copy(payload, "\x10\x10\x00\x00\x9d\x01\x2a\x40\x01\xb4\x00") // start of a VP8 keyframe (RFC 7741)
				binary.BigEndian.PutUint32(payload[len(payload)-4:], uint32(len(payload)))
				p := &rtp.Packet{Header: rtp.Header{Version: 2, Marker: true, SequenceNumber: b.frame, Timestamp: 4500 * uint32(b.frame)}, Payload: payload}
				if named {
					check(b.c.t, video.Name(p, layer))
				}
				_ = track.WriteRTP(p) // fails once the node has closed the connection
			}
		}
		time.Sleep(interval)
	}
}

// checkDelivery sends the given number of layers, without the header extensions that identify their streams, until the
// subscriber receives the highest layer.
func (b *browser) checkDelivery(to *Client, sid string, video, layers int) {
	b.c.t.Helper()
	b.c.waitFor(20*time.Second, fmt.Sprintf("layer %d of video %d", layers-1, video), func() bool {
		b.send(layers, false)
		return to.Packets(sid) > 0 && to.Track(sid).Size.Load() == payloadSize(video, layers-1)
	})
	b.Stays()
}

// The only node serving a room is killed, so the room's roster is lost. The camera and screen share continue on another
// node, including layers that were paused during the failover. They also survive a second failover.
func TestSimulcastSurvivesFailover(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(71, 20*time.Millisecond, "paris", "lyon", "brest", "lille", "nice")
		ann := new(browser)
		ann.connect(c, "paris", client.Options{Token: c.Token(defaultClaims("ann", "standup"))})
		sids := []string{ann.publishSimulcast(livekit.TrackSource_CAMERA, ""), ann.publishSimulcast(livekit.TrackSource_SCREEN_SHARE, "")}
		ann.send(3, true)
		for _, move := range []struct {
			from, to string
			layers   int
		}{{"paris", "lyon", 1}, {"lyon", "brest", 3}} {
			c.Crash(move.from)
			time.Sleep(300 * time.Millisecond)
			ann.resumeOn(move.to, ann.Token())
			bob := c.JoinWith(move.to, "standup", "in-"+move.to, client.Options{NoTransportCC: true})
			for video, sid := range sids {
				ann.checkDelivery(bob, sid, video, move.layers)
			}
		}
	})
}

// A backup codec survives a failover even though it is published after its track, and is therefore missing from the
// client's own track info.
func TestBackupCodecSurvivesFailover(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(72, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := new(browser)
		ann.connect(c, "paris", client.Options{Token: c.Token(defaultClaims("ann", "standup"))})
		vp9, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP9}, "primary", "camera")
		check(t, err)
		primary := ann.publish(func(ctx context.Context) (*client.Published, error) {
			return ann.PublishEncodings(ctx, []*webrtc.TrackLocalStaticRTP{vp9}, &livekit.AddTrackRequest{
				Cid: "primary", Type: livekit.TrackType_VIDEO, Source: livekit.TrackSource_CAMERA,
				BackupCodecPolicy: livekit.BackupCodecPolicy_SIMULCAST,
				SimulcastCodecs:   []*livekit.SimulcastCodec{{Codec: "vp9", Cid: "primary"}, {Codec: "vp8"}},
			})
		})
		sid := ann.publishSimulcast(livekit.TrackSource_CAMERA, primary.Info.Sid)
		ann.send(3, true)
		c.Crash("paris")
		time.Sleep(300 * time.Millisecond)
		ann.videos = append(ann.videos, primary)
		ann.resumeOn("lyon", ann.Token())
		ann.videos = ann.videos[:1] // send nothing in the primary codec
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{Codecs: []string{"video/VP8"}, NoTransportCC: true})
		ann.checkDelivery(bob, sid, 0, 3)
	})
}

// A token issued before the first packets lists no RTP streams. The new node
// then asks the client to reconnect instead of leaving its video frozen.
func TestUnidentifiedStreamEndsInAReconnect(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(73, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := new(browser)
		ann.connect(c, "paris", client.Options{Token: c.Token(defaultClaims("ann", "standup"))})
		ann.publishSimulcast(livekit.TrackSource_CAMERA, "")
		time.Sleep(time.Second)
		token := ann.Token()
		ann.send(3, false)
		ann.Stays() // a reconnect would not help a client that never identified its streams
		c.Crash("paris")
		time.Sleep(300 * time.Millisecond)
		ann.resumeOn("lyon", token)
		ann.send(3, false)
		if ann.Err() == nil {
			t.Error("ann was not asked to reconnect within 2 s")
		}
		ann.Ends("STATE_MISMATCH RECONNECT")
	})
}

// Clients resume before the other nodes notice that a process has died. If that process was the Raft leader, the resume
// does not wait for the election, which takes at least a second.
func TestResumeAfterTheLeaderIsKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 76, 10*time.Millisecond, "paris", "lyon", "brest")
		leader, others := c.Leader()
		ann := c.joinMigratable(leader, "ann")
		time.Sleep(time.Second)
		c.Crash(leader)
		startedAt := time.Now()
		if c.resumeVia(others[0], ann); time.Since(startedAt) > 800*time.Millisecond {
			t.Errorf("ann is back after %v", time.Since(startedAt))
		}
	})
}

// A browser probes its uplink after each SDP answer, so a video publisher is sent one extra answer once it is connected
// to its new node.
func TestUplinkIsProbedAfterAFailover(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(77, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := new(browser)
		ann.connect(c, "paris", client.Options{Token: c.Token(defaultClaims("ann", "standup"))})
		ann.publishSimulcast(livekit.TrackSource_CAMERA, "")
		time.Sleep(time.Second)
		c.Crash("paris")
		ann.resumeOn("lyon", ann.Token())
		time.Sleep(time.Second)
		before := ann.answers.Load()
		time.Sleep(5 * time.Second)
		if got := ann.answers.Load() - before; got != 1 {
			t.Errorf("%d more answers, want 1", got)
		}
	})
}
