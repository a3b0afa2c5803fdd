package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
	"maille/relay/codec"
)

// Published is a track that this client sends.
type Published struct {
	Info *livekit.TrackInfo
	// Keyframes counts the keyframe requests from the server.
	Keyframes atomic.Uint64
	// Sent counts the packets of each encoding.
	Sent [3]atomic.Uint64
	// Suspended stops an encoding of PublishVideo without notice, as a browser does when it is short of bandwidth.
	Suspended [3]atomic.Bool

	c       *Client
	tracks  []*webrtc.TrackLocalStaticRTP
	section *webrtc.RTPTransceiver
	sender  *webrtc.RTPSender
	levelID uint8
	midID   uint8
	ridID   uint8
	// descriptorID is the header extension ID of the dependency descriptor.
	descriptorID   uint8
	mid            string
	wantKeyframe   [3]atomic.Bool // a keyframe was requested
	level          atomic.Uint32  // audio level in -dBov
	frameInterval  atomic.Int64   // in ns; 0 until SetFrameRate is called
	wrap           *redWrap       // nil if audio is sent without RED
	temporalLayers int            // number of temporal layers
	ctx            context.Context
	cancel         context.CancelFunc
	done           sync.WaitGroup
}

var rids = []string{"q", "h", "f"}

// PublishVideo sends VP8 in up to three simulcast encodings until Stop is called. Each frame is one packet, and size is
// the payload size of the highest encoding in bytes. Every other frame belongs to the upper temporal layer.
func (c *Client) PublishVideo(ctx context.Context, encodings, fps, size int) (*Published, error) {
	return c.PublishScaled(ctx, encodings, 2, fps, size, false)
}

// PublishScaled is like PublishVideo, with one to three temporal layers. If declared is true, it announces the bitrate
// of each layer, as browsers do.
func (c *Client) PublishScaled(ctx context.Context, encodings, temporals, fps, size int, declared bool) (*Published, error) {
	p, layers, err := c.newVP8(encodings)
	if err != nil {
		return nil, err
	}
	p.temporalLayers = temporals
	for i, l := range layers {
		if declared {
			l.Bitrate = uint32(8 * fps * (size >> (2 - i)))
		}
	}
	cid := p.tracks[0].ID()
	req := &livekit.AddTrackRequest{
		Cid: cid, Type: livekit.TrackType_VIDEO, Source: livekit.TrackSource_CAMERA, Layers: layers,
		Width: 1280, Height: 720, SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "vp8", Cid: cid}},
	}
	if c.opts.Trailers {
		req.PacketTrailerFeatures = []livekit.PacketTrailerFeature{livekit.PacketTrailerFeature_PTF_FRAME_ID}
	}
	if err := p.add(ctx, req, p.tracks[0]); err != nil {
		return nil, err
	}
	p.start(func(i int) { p.video(i, time.Second/time.Duration(fps), size) })
	return p, nil
}

// newVP8 creates the tracks and layers of a VP8 stream with several encodings.
func (c *Client) newVP8(encodings int) (*Published, []*livekit.VideoLayer, error) {
	p := &Published{c: c, temporalLayers: 2}
	cid := fmt.Sprintf("video-%p", p)
	var layers []*livekit.VideoLayer
	for i := range encodings {
		opts := []func(*webrtc.TrackLocalStaticRTP){}
		if encodings > 1 {
			opts = append(opts, webrtc.WithRTPStreamID(rids[i]))
		}
		t, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8}, cid, "camera", opts...)
		if err != nil {
			return nil, nil, err
		}
		p.tracks = append(p.tracks, t)
		layers = append(layers, &livekit.VideoLayer{
			Quality: livekit.VideoQuality(i), Width: 320 << i, Height: 180 << i, Rid: rids[i], SpatialLayer: int32(i),
		})
	}
	return p, layers, nil
}

// PublishAudio sends a packet the size of Opus speech every 20 ms until Stop is called, with the given audio level in
// -dBov. As in real speech, the level dips briefly at intervals.
func (c *Client) PublishAudio(ctx context.Context, level uint8) (*Published, error) {
	p := &Published{c: c}
	p.SetLevel(level)
	cid := fmt.Sprintf("audio-%p", p)
	t, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, cid, "camera")
	if err != nil {
		return nil, err
	}
	p.tracks = append(p.tracks, t)
	if err := p.add(ctx, &livekit.AddTrackRequest{
		Cid: cid, Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE,
	}, t); err != nil {
		return nil, err
	}
	p.start(func(int) { p.audio() })
	return p, nil
}

// SetLevel sets the audio level in -dBov (0 is the loudest, 127 is silence).
func (p *Published) SetLevel(level uint8) { p.level.Store(uint32(level)) }

// PublishTrack publishes an arbitrary track. The caller sends its packets.
func (c *Client) PublishTrack(ctx context.Context, t webrtc.TrackLocal, req *livekit.AddTrackRequest) (*livekit.TrackInfo, error) {
	p := &Published{c: c}
	if err := p.add(ctx, req, t); err != nil {
		return nil, err
	}
	return p.Info, nil
}

func (p *Published) add(ctx context.Context, req *livekit.AddTrackRequest, first webrtc.TrackLocal) error {
	reply := make(chan *livekit.TrackInfo, 1)
	p.c.mu.Lock()
	p.c.published[req.Cid] = reply
	p.c.mu.Unlock()
	if err := p.c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: req}}); err != nil {
		return err
	}
	if p.c.opts.fastPublish {
		if err := p.attach(ctx, first); err != nil {
			return err
		}
	}
	select {
	case p.Info = <-reply:
	case <-p.c.left:
		return p.c.Err()
	case <-ctx.Done():
		return fmt.Errorf("client: add track: %w", ctx.Err())
	}
	if p.c.opts.fastPublish {
		return nil
	}
	return p.attach(ctx, first)
}

// attach adds an m-line for the track and negotiates it.
func (p *Published) attach(ctx context.Context, first webrtc.TrackLocal) error {
	if err := p.addSection(first); err != nil {
		return err
	}
	if err := p.c.negotiate(ctx); err != nil {
		return err
	}
	p.readAnswer()
	return nil
}

// addSection adds an m-line for the track.
func (p *Published) addSection(first webrtc.TrackLocal) (err error) {
	// AddTrack might reuse a receive-only m-line, so add a transceiver instead.
	p.section, err = p.c.pub.AddTransceiverFromTrack(first, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
	if err != nil {
		return err
	}
	p.sender = p.section.Sender()
	if err := prefer(p.section, first); err != nil {
		return err
	}
	for _, t := range p.tracks[min(1, len(p.tracks)):] {
		if err := p.sender.AddEncoding(t); err != nil {
			return err
		}
	}
	return nil
}

// readAnswer reads the mid and the header extensions that were negotiated for the track.
func (p *Published) readAnswer() {
	p.mid = p.section.Mid()
	for _, e := range p.sender.GetParameters().HeaderExtensions {
		switch e.URI {
		case levelURI:
			p.levelID = uint8(e.ID)
		case DescriptorURI:
			p.descriptorID = uint8(e.ID)
		case sdp.SDESMidURI:
			p.midID = uint8(e.ID)
		case sdp.SDESRTPStreamIDURI:
			p.ridID = uint8(e.ID)
		}
	}
}

func (p *Published) start(send func(i int)) {
	p.ctx, p.cancel = context.WithCancel(p.c.ctx)
	for i := range p.tracks {
		p.done.Go(func() { send(i) })
		p.c.wg.Go(func() { p.feedback(i) })
	}
	p.c.wg.Go(p.done.Wait)
}

// Stop stops sending. The track stays published until the client leaves.
func (p *Published) Stop() { p.cancel(); p.done.Wait() }

// feedback reads the server's RTCP and handles keyframe requests.
func (p *Published) feedback(i int) {
	for {
		var packets []rtcp.Packet
		var err error
		if len(p.tracks) > 1 {
			packets, _, err = p.sender.ReadSimulcastRTCP(rids[i])
		} else {
			packets, _, err = p.sender.ReadRTCP()
		}
		if err != nil {
			return
		}
		for _, packet := range packets {
			if _, ok := packet.(*rtcp.PictureLossIndication); ok {
				p.Keyframes.Add(1)
				p.wantKeyframe[i].Store(true)
			}
		}
	}
}

// Received is a track that this client receives.
type Received struct {
	Sid, Stream string
	Mime        string // codec of the first packet
	codec       atomic.Pointer[codec.Codec]
	Packets     atomic.Uint64
	Bytes       atomic.Uint64
	// Openings counts the packets that precede the first media packet: the empty packets and Opus silence that servers
	// send to open a track.
	Openings atomic.Uint64
	// Gaps counts the sequence numbers that were missing when a later packet arrived.
	Gaps      atomic.Uint64
	Keyframes atomic.Uint64
	// GapsBeforeKeyframe counts the Gaps that a VP8 keyframe follows directly, so that no decoder needs them.
	GapsBeforeKeyframe atomic.Uint64
	// Missing is the number of sequence numbers that were skipped and have not arrived since.
	Missing atomic.Int64
	// Keyed is set if the first VP8 packet was a keyframe.
	Keyed atomic.Bool
	// Size is the payload size of the newest packet, which differs between encodings.
	Size atomic.Uint64
	// LastDelay is the one-way latency of the latest packet, in ns.
	LastDelay atomic.Int64
	// Corrupt counts packets with a wrong checksum.
	Corrupt atomic.Uint64
	// Redundant counts RED packets that contain an intact copy of the previous packet.
	Redundant atomic.Uint64
	// Disorder counts VP8 picture IDs that do not match the sequence numbers.
	Disorder atomic.Uint64
	// Longest is the longest time between two packets so far, in ns. Tests may reset it.
	Longest atomic.Int64
}

func (c *Client) onTrack(t *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
	r := &Received{Sid: t.ID(), Stream: t.StreamID(), Mime: t.Codec().MimeType}
	c.mu.Lock()
	c.received[r.Sid] = r
	c.notify()
	c.mu.Unlock()
	c.wg.Go(func() { r.read(t) })
}

// Codec returns the codec of the newest packet.
func (r *Received) Codec() codec.Codec {
	if c := r.codec.Load(); c != nil {
		return *c
	}
	return codec.Unknown
}

// silence is the prefix of a silent Opus packet (RFC 6716 section 3.1).
var silence = []byte{0xf8, 0xff, 0xfe}

func (r *Received) read(t *webrtc.TrackRemote) {
	var last uint16
	first := true
	var pictureID int
	var newest uint16
	seen := false
	var lastArrival time.Time
	var missing missingPackets
	for {
		p, _, err := t.ReadRTP()
		if err != nil {
			return
		}
		r.Missing.Store(missing.add(p.SequenceNumber))
		if now := time.Now(); lastArrival.IsZero() {
			lastArrival = now
		} else {
			r.Longest.Store(max(r.Longest.Load(), int64(now.Sub(lastArrival))))
			lastArrival = now
		}
		if r.Packets.Load() == 0 && (len(p.Payload) == 0 || bytes.HasPrefix(p.Payload, silence)) {
			last, first = p.SequenceNumber, false
			r.Openings.Add(1)
			continue
		}
		if len(p.Payload) == 0 {
			continue
		}
		var gap uint64
		if !first && p.SequenceNumber-last < 1<<15 && p.SequenceNumber != last {
			gap = uint64(p.SequenceNumber - last - 1)
			r.Gaps.Add(gap)
		}
		if first || p.SequenceNumber-last < 1<<15 {
			last = p.SequenceNumber
			r.Size.Store(uint64(len(p.Payload)))
		}
		first = false
		r.Bytes.Add(uint64(len(p.Payload)))
		if now := codec.Of(t.Codec().MimeType); now != r.Codec() { // the publisher may switch codecs
			r.codec.Store(&now)
		}
		of := r.Codec()
		body := p.Payload
		switch {
		case of == codec.VP8:
			var id int
			var key bool
			if id, key, body = parseFrame(p.Payload); key {
				r.Keyframes.Add(1)
				r.GapsBeforeKeyframe.Add(gap)
			}
			if !seen {
				r.Keyed.Store(key)
			}
			// Each frame is one packet, so the picture IDs of two packets n sequence numbers apart differ by at most n.
			// Padding packets reduce the difference.
			if seen {
				if ahead, later := int16(p.SequenceNumber-newest), int16(uint16(id-pictureID)<<1)/2; ahead > 0 && (later < 1 || later > ahead) ||
					ahead < 0 && (later > -1 || later < ahead) {
					r.Disorder.Add(1)
				}
			}
			if !seen || int16(p.SequenceNumber-newest) > 0 {
				pictureID, newest, seen = id, p.SequenceNumber, true
			}
		case of == codec.RED:
			before, newest, ok := redBodies(p.Payload)
			if body = newest; ok && len(before) > 0 && intact(before) {
				r.Redundant.Add(1)
			}
		case strings.HasPrefix(r.Mime, "video/"):
			var key bool
			if body, key = codedBody(of, p.Payload); key {
				r.Keyframes.Add(1)
			}
		}
		if !intact(body) {
			r.Corrupt.Add(1)
		}
		if len(body) >= stampSize {
			r.LastDelay.Store(time.Now().UnixNano() - int64(binary.BigEndian.Uint64(body)))
		}
		r.Packets.Add(1) // incremented last, because tests wait for it before reading the other counters
	}
}

// Track returns the received track with the given sid, or nil.
func (c *Client) Track(sid string) *Received {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.received[sid]
}

// WaitPackets waits until n packets of a track have arrived.
func (c *Client) WaitPackets(ctx context.Context, sid string, n uint64) error {
	return c.Wait(ctx, fmt.Sprintf("%d packets of %s", n, sid), func() bool {
		t := c.Track(sid)
		return t != nil && t.Packets.Load() >= n
	})
}
