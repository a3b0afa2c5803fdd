package rtc

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"runtime"
	"runtime/pprof"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/serial"
	"maille/node/rtc/rtpio"
	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/packet"
	"maille/relay/track"
)

// privateLocks matches the locks that belong to one shard, client, subscription or incoming stream.
var privateLocks = regexp.MustCompile(`\(\*shard\)\.run s\.running$|rtpio\.\(\*Client\)\.\S+ c\.mu$|` +
	`rtc\.\(\*(Subscriber|reader)\)\.\S+ [sr]\.mu$|deliverMu$|\(\*encoding\)\.put e\.mu$|\(\*Upstream\)\.receivePacket in$`)

// BenchmarkSerialFraction reports the largest share of a 16-shard node's CPU time that one goroutine or one lock
// carries; see package serial. An iteration is 20 ms of media. Every participant has its own UDP socket and SRTP, but
// sends no RTCP.
func BenchmarkSerialFraction(b *testing.B) {
	b.Run("small-rooms", func(b *testing.B) {
		n := newLoadedNode(b)
		for range 64 {
			n.meeting(4)
		}
		n.measure()
	})
	b.Run("large-room", func(b *testing.B) {
		n := newLoadedNode(b)
		tracks := n.join().publish()
		for range 1000 {
			n.join().subscribe(tracks)
		}
		n.measure()
	})
	// Half of each meeting is on another node, so every track crosses the link. Two-party calls are the worst case,
	// because a relayed packet has only one subscriber.
	for _, half := range []int{2, 1} {
		b.Run(fmt.Sprint("link-meetings-of-", 2*half), func(b *testing.B) {
			n := newLoadedNode(b)
			l := newLoadedLink(n)
			for range 256 / half {
				var remote []*track.Track
				for range half {
					remote = append(remote, l.receive()...)
				}
				for _, p := range n.meeting(half) {
					p.subscribe(remote)
					l.send(p.tracks)
				}
			}
			n.measure()
		})
	}
}

// loadedNode is a node's data plane, together with the load generator that plays its participants.
type loadedNode struct {
	b       *testing.B
	engine  *Engine
	server  *rtpio.Server
	addr    netip.AddrPort
	tracks  int
	sources []func(tick int) // each sends its packets for one tick
	subs    []*Subscriber
	offered int // packets per 40 ms that the subscribers should receive
}

func loopbackSocket(b *testing.B) *net.UDPConn {
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	return c
}

// onNode labels the goroutines that f starts as part of the measured node.
func onNode(f func()) {
	pprof.Do(context.Background(), pprof.Labels("side", "node"), func(context.Context) { f() })
}

func newLoadedNode(b *testing.B) *loadedNode {
	conn := loopbackSocket(b)
	n := &loadedNode{b: b, engine: &Engine{now: relay.Now}, addr: conn.LocalAddr().(*net.UDPAddr).AddrPort()}
	onNode(func() {
		n.server = rtpio.NewServer(rtpio.Config{UDP: conn, Now: relay.Now, Shards: 16, AllLoops: true})
	})
	b.Cleanup(func() { _ = n.server.Close() })
	return n
}

// newTracks returns a microphone and a camera.
func (n *loadedNode) newTracks() []*track.Track {
	n.tracks += 2
	return []*track.Track{
		n.newTrack(relay.TrackID(fmt.Sprint("TR_", n.tracks)), relay.Audio, webrtc.MimeTypeOpus),
		n.newTrack(relay.TrackID(fmt.Sprint("TR_", n.tracks+1)), relay.Video, webrtc.MimeTypeVP8),
	}
}

func (n *loadedNode) newTrack(id relay.TrackID, kind relay.Kind, mime string) *track.Track {
	t := track.New(id, kind, mime)
	n.b.Cleanup(t.Close)
	return t
}

// meeting adds participants who all publish and subscribe to each other.
func (n *loadedNode) meeting(size int) (all []*loadedClient) {
	for range size {
		p := n.join()
		p.publish()
		for _, other := range all {
			p.subscribe(other.tracks)
			other.subscribe(p.tracks)
		}
		all = append(all, p)
	}
	return all
}

// loadedClient is a participant. Its socket is never read.
type loadedClient struct {
	fromClient
	node   *loadedNode
	conn   *net.UDPConn
	sealer *srtp.Sealer
	tracks []*track.Track // indexed by SSRC
}

func (n *loadedNode) join() *loadedClient {
	p := &Peer{engine: n.engine, options: Options{PadVideo: true}}
	c := &loadedClient{fromClient: fromClient{p}, node: n, conn: loopbackSocket(n.b)}
	p.initParts()
	p.media = n.server.NewClient(c, nil, maxStreams)
	n.b.Cleanup(p.media.Close)
	p.jobs.nack = p.media.NewJob(int64(nackInterval), func(int64) int64 { return rtpio.Never })
	profile, material, keys := testKeys(n.b) // both directions have the same keys
	var err error
	if c.sealer, err = srtp.NewSealer(profile, keys); err != nil {
		n.b.Fatal(err)
	}
	if err := p.media.SetKeys(profile, material, true); err != nil {
		n.b.Fatal(err)
	}
	_ = c.conn.SetReadBuffer(1)
	addr := c.conn.LocalAddr().(*net.UDPAddr).AddrPort()
	p.media.SetRoute(rtpio.Route{To: addr})
	p.media.Heard(addr)
	p.path.start(true)
	return c
}

// Assign replaces the lookup in the client's SDP.
func (c *loadedClient) Assign(s *rtpio.Stream, _ *relay.Packet, _ int) rtpio.Taker {
	t := c.tracks[s.SSRC]
	s.SetClockRate(codec.Of(t.Mime()).ClockRate())
	return &reader{
		pub: &publication{peer: c.Peer, track: t}, codec: sectionCodec{mime: t.Mime(), pt: 96}, stream: s,
		inspect: codec.NewInspector(t.Mime()),
	}
}

func (c *loadedClient) publish() []*track.Track {
	c.tracks = c.node.newTracks()
	buf := make([]byte, 0, relay.BufferSize)
	for ssrc, t := range c.tracks {
		var counter srtp.Outgoing
		c.node.addSource(t.Kind(), uint32(ssrc), func(rtp []byte) {
			_, _ = c.conn.WriteToUDPAddrPort(c.sealer.RTP(append(buf, rtp[:12]...), 0, rtp[12:], &counter), c.node.addr)
		})
	}
	return c.tracks
}

func (c *loadedClient) subscribe(tracks []*track.Track) {
	for _, t := range tracks {
		s := newSubscriber(c.Peer, Down{Sid: t.ID(), Kind: t.Kind(), Mime: t.Mime(), MaxSpatial: 2, MaxTemporal: 3}, t)
		b := &binding{pt: 96, ssrc: uint32(len(c.node.subs)), usable: true, counters: new(counters)}
		c.node.offered += 2
		if t.Kind() == relay.Video {
			b.ids = packet.ExtMap{TransportCC: 1}
			c.node.offered += framePackets - 2
		}
		s.bound.Store(b)
		s.tap = t.AttachVia(c.media.Queue(), s, relay.AllLayers)
		c.node.subs = append(c.node.subs, s)
	}
}

// A camera sends framePackets every 40 ms, which is 660 kbit/s, and a microphone one packet every 20 ms. The sources
// are spread over ticks of loadTick.
const (
	framePackets = 3
	loadTick     = 2 * time.Millisecond
)

// addSource generates the RTP packets of a microphone or a VP8 camera with one keyframe per second.
func (n *loadedNode) addSource(kind relay.Kind, ssrc uint32, send func(rtp []byte)) {
	interval, packets, size, step := int(20*time.Millisecond/loadTick), 1, 90, 960
	if kind == relay.Video {
		interval, packets, size, step = 2*interval, framePackets, 1100, 3600
	}
	rtp, phase, seq := make([]byte, 12+size), len(n.sources)/2%interval, uint16(0)
	binary.BigEndian.PutUint32(rtp[8:], ssrc)
	n.sources = append(n.sources, func(tick int) {
		if tick%interval != phase {
			return
		}
		frame := tick / interval
		for i := range packets {
			seq++
			rtp[0], rtp[1], rtp[12], rtp[13], rtp[16] = 0x80, 96, 0x80, 0x80, byte(min(frame%25, 1))
			if i == 0 {
				rtp[12] |= 0x10 // start of the frame
			}
			if i == packets-1 && kind == relay.Video {
				rtp[1] |= 0x80 // marker
			}
			binary.BigEndian.PutUint16(rtp[2:], seq)
			binary.BigEndian.PutUint32(rtp[4:], uint32(frame*step))
			binary.BigEndian.PutUint16(rtp[14:], 0x8000|uint16(frame))
			send(rtp)
		}
	})
}

func (n *loadedNode) sent() (packets uint64) {
	for _, s := range n.subs {
		packets += s.sent.Load()
	}
	return packets
}

// Linux takes samples at its timer interrupt, every 1, 4 or 10 ms. A load that kept step with that would be sampled at
// the same point of each tick, so its ticks are shorter by tickDrift.
const tickDrift = 10 * time.Microsecond

// sampleRate is in samples per CPU second. With 3,000 samples, a share of 6% has a standard error of 0.4 points.
const sampleRate = 500

func (n *loadedNode) measure() {
	b, tick, ticker := n.b, 0, time.NewTicker(loadTick-tickDrift)
	defer ticker.Stop()
	play := func(d time.Duration) { // a machine that cannot keep up slows the load down
		for range d / loadTick {
			<-ticker.C
			for _, source := range n.sources {
				source(tick)
			}
			tick++
		}
	}
	play(2 * time.Second)
	var profile bytes.Buffer
	runtime.SetCPUProfileRate(sampleRate) // StartCPUProfile then warns that it cannot set its own rate
	if err := pprof.StartCPUProfile(&profile); err != nil {
		b.Fatal(err)
	}
	before := n.sent()
	for b.Loop() {
		play(20 * time.Millisecond)
	}
	pprof.StopCPUProfile()
	sent := float64(n.sent() - before)
	r, err := serial.Analyze(&profile, serial.Options{Source: os.DirFS("../.."), Private: privateLocks})
	if err != nil || len(r.Locks) == 0 {
		b.Fatalf("%d samples: %v", r.Samples, err)
	}
	b.ReportMetric(100*r.Goroutines[0].Fraction, "%goroutine")
	b.ReportMetric(100*r.Locks[0].Fraction, "%lock")
	b.ReportMetric(100*sent/(float64(b.N*n.offered)/2), "%delivered")
	b.ReportMetric(sent/b.Elapsed().Seconds(), "packets/s")
	b.ReportMetric(float64(r.Samples), "samples")
	for _, list := range [][]serial.Share{r.Goroutines, r.Locks} {
		for _, s := range list[:min(len(list), 5)] {
			b.Logf("%4.1f%% %s", 100*s.Fraction, s.Name)
		}
	}
}
