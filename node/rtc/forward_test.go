package rtc

import (
	"net"
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/packet"
	"maille/relay/track"
)

// audience is a track with subscribers that send to a real socket, which is never read.
type audience struct {
	server *rtpio.Server
	track  *track.Track
	subs   []*Subscriber
}

func newAudience(t testing.TB, kind relay.Kind, mime string, clients int) *audience {
	t.Helper()
	e := &Engine{now: relay.Now}
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	sink, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	a := &audience{
		server: rtpio.NewServer(rtpio.Config{UDP: conn, Now: e.now, Shards: 1}),
		track:  track.New("TR_X", kind, mime, track.WithClock(e.now)),
	}
	profile, material, _ := testKeys(t)
	for range clients {
		p := &Peer{engine: e, options: Options{PadVideo: true}}
		p.initParts()
		p.media = a.server.NewClient(fromClient{p}, nil, maxStreams)
		if err := p.media.SetKeys(profile, material, true); err != nil {
			t.Fatal(err)
		}
		p.media.SetRoute(rtpio.Route{To: sink.LocalAddr().(*net.UDPAddr).AddrPort()})
		s := newSubscriber(p, Down{Sid: "TR_X", Stream: "PA_x|TR_X", Kind: kind, Mime: mime, MaxSpatial: 2, MaxTemporal: 3}, a.track)
		b := &binding{pt: 96, rtx: 97, ssrc: 1, rtxSSRC: 2, usable: true, counters: new(counters), ids: packet.ExtMap{TransportCC: 1}}
		if kind == relay.Audio {
			b.ids, b.rtx = packet.ExtMap{}, 0
		} else {
			p.path.start(true)
		}
		s.bound.Store(b)
		s.tap = a.track.AttachVia(p.media.Queue(), s, relay.AllLayers)
		a.subs = append(a.subs, s)
	}
	t.Cleanup(func() {
		a.track.Close()
		for _, s := range a.subs {
			s.peer.media.Close()
		}
		if err := a.server.Close(); err != nil {
			t.Error(err)
		}
		_ = sink.Close()
	})
	return a
}

// BenchmarkForward measures the packet path from the publisher's reader to the kernel, with as many subscribers as in a
// large meeting. Packets that arrive in one batch are sent in one batch.
func BenchmarkForward(b *testing.B) {
	for _, tt := range []struct {
		name          string
		kind          relay.Kind
		mime          string
		clients, size int
		batchSize     int // packets per frame
	}{
		{"video", relay.Video, webrtc.MimeTypeVP8, 20, 1100, 7},
		{"video-one-by-one", relay.Video, webrtc.MimeTypeVP8, 20, 1100, 1},
		{"audio", relay.Audio, webrtc.MimeTypeOpus, 80, 90, 1},
	} {
		b.Run(tt.name, func(b *testing.B) {
			a := newAudience(b, tt.kind, tt.mime, tt.clients)
			f := newPacketFeed(tt.mime, tt.size)
			f.at = relay.Now()
			// A job that is always due pushes one batch in each turn of the loop.
			turns, done := 0, make(chan struct{})
			var counted func(packets uint64)
			job := a.subs[0].peer.media.NewJob(1, func(now int64) int64 {
				if turns == 0 {
					counted = countInstructions(b)
				}
				if turns++; turns > b.N {
					counted(uint64(b.N * tt.batchSize * tt.clients))
					close(done)
					return rtpio.Never
				}
				for range tt.batchSize {
					f.push(a.track)
				}
				return now
			})
			b.ReportAllocs()
			b.ResetTimer()
			job.RunAt(relay.Now())
			<-done
			b.StopTimer()
			sent := uint64(0)
			for _, s := range a.subs {
				sent += s.sent.Load()
			}
			if sent < uint64(b.N*tt.batchSize*tt.clients)*9/10 {
				b.Fatalf("%d packets sent of %d: %v", sent, b.N*tt.batchSize*tt.clients, a.subs[0].drops.Snapshot())
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(sent), "ns/packet")
			b.ReportMetric(float64(sent)/b.Elapsed().Seconds(), "packets/s")
		})
	}
}
