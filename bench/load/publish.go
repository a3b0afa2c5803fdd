package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/bench/load/clip"
	"maille/bench/load/mediaio"
	"maille/bench/load/script"
	"maille/proto/livekit"
)

const (
	// silenceInterval is the packet interval of Opus during silence with DTX.
	silenceInterval = 400 * time.Millisecond
	// mutedFrames is how many frames a camera sends if it is published muted. LiveKit's server announces a track only
	// after it has received media.
	mutedFrames = 10
	// speechLevel and silenceLevel are audio levels in -dBov.
	speechLevel, silenceLevel = 25, 127
)

var encodingNames = [...]string{"q", "h", "f"}

// source is a camera, screen share or microphone. Its media clock keeps running while the participant is disconnected.
type source struct {
	kind        livekit.TrackSource
	interval    time.Duration
	due         time.Time
	number      uint32
	room        *room
	member      int       // the publisher's index in the room's script
	lastAudioAt time.Time // when the latest audio packet was sent
	samples     uint32    // captured since then
	audio       *clip.Sound
	video       []*clip.Video // by simulcast encoding
	svc         *clip.SVC     // replaces video for VP9
	rates       [len(clip.Bitrates)]int
	sizes       []int                  // mean frame size in bytes, by encoding
	muted       atomic.Bool            // follows the script
	toggled     chan<- struct{}        // signalled when muted changes
	out         atomic.Pointer[output] // nil while not connected
	late        latePublication
	sent        atomic.Int64
	requests    atomic.Int64 // keyframe requests received on earlier connections
}

// output is the published track that a source sends to on one connection.
type output struct {
	*client.Published
	tracks  []*webrtc.TrackLocalStaticRTP
	streams []*mediaio.Stream // by track
	packets []rtp.Packet      // the next packet of each track
	// wanted is a bit mask of the encodings that have subscribers.
	wanted           atomic.Uint32
	keyframeRequests uint64 // keyframe request count as of the previous frame
	sending          []bool // whether the previous frame was sent, by encoding
	frames           int    // frames sent so far
	muted            bool   // what the server was last told; owned by the participant's goroutine
}

func (s *source) isVideo() bool { return s.kind != livekit.TrackSource_MICROPHONE }

// newSources creates what a member of a room publishes. They signal toggled when the script mutes or unmutes them.
func newSources(r *room, member int, p *Plan, toggled chan<- struct{}) (sources []*source, err error) {
	m, ids := &r.script.Members[member], r.tracks[member]
	add := func(kind livekit.TrackSource, interval time.Duration, device script.Device) *source {
		s := &source{kind: kind, interval: interval, room: r, member: member, toggled: toggled}
		s.muted.Store(device != script.On)
		s.late.pending = device == script.Late
		s.late.withheld.Store(s.late.pending)
		sources = append(sources, s)
		return s
	}
	region := uint8(m.Region)
	if m.Microphone != script.None {
		s := add(livekit.TrackSource_MICROPHONE, script.SlotLength, m.Microphone)
		s.audio, err = clip.NewSound(ids.microphone, region)
	}
	if m.Camera != script.None && err == nil {
		err = add(livekit.TrackSource_CAMERA, p.frameInterval(), m.Camera).loadVideo(ids.camera, region, p)
	}
	if m.Screen && err == nil {
		err = add(livekit.TrackSource_SCREEN_SHARE, p.frameInterval(), script.On).loadVideo(ids.screen, region, p)
	}
	return sources, err
}

// loadVideo gives a camera or screen share its clips.
func (s *source) loadVideo(track uint32, region uint8, p *Plan) (err error) {
	if clip.Layered(p.Codec) {
		s.svc, err = clip.NewSVC(track, region)
		return err
	}
	s.rates = clip.Bitrates
	if p.PageRates {
		s.rates = clip.PageBitrates
	}
	encodings := len(clip.Bitrates)
	if p.NoSimulcast {
		encodings = 1
	}
	for i := range encodings {
		e := i + len(clip.Bitrates) - encodings
		v, err := clip.NewVideo(p.Codec, uint8(e), track, region)
		if err != nil {
			return err
		}
		s.video, s.sizes = append(s.video, v), append(s.sizes, s.rates[e]/8*int(s.interval)/int(time.Second))
	}
	return nil
}

// mimes maps codec names to MIME types.
var mimes = map[string]string{"vp8": webrtc.MimeTypeVP8, "vp9": webrtc.MimeTypeVP9, "h264": webrtc.MimeTypeH264}

// publish publishes the source on a connection.
func (s *source) publish(ctx context.Context, c *client.Client, conn *mediaio.Conn, codec string) error {
	cid := fmt.Sprintf("%s-%d", s.kind, rand.Uint64())
	// The clip is plain Opus, so disable RED. Otherwise LiveKit's server would expect RED whenever the offer lists it.
	req := &livekit.AddTrackRequest{Cid: cid, Source: s.kind, Muted: s.muted.Load(), DisableRed: true}
	mime, streams := webrtc.MimeTypeOpus, max(len(s.video), 1)
	if s.isVideo() {
		mime = mimes[codec]
		req.Type, req.Layers = livekit.TrackType_VIDEO, s.layers()
		largest := req.Layers[len(req.Layers)-1]
		req.Width, req.Height = largest.Width, largest.Height
		req.SimulcastCodecs = []*livekit.SimulcastCodec{{Codec: codec, Cid: cid}}
	}
	o := &output{packets: make([]rtp.Packet, streams), sending: make([]bool, streams), muted: req.Muted}
	o.wanted.Store(1<<streams - 1)
	for i := range streams {
		var opts []func(*webrtc.TrackLocalStaticRTP)
		if streams > 1 {
			opts = append(opts, webrtc.WithRTPStreamID(encodingNames[i]))
		}
		t, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: mime}, cid, "media", opts...)
		if err != nil {
			return err
		}
		o.tracks = append(o.tracks, t)
	}
	var err error
	if o.Published, err = c.PublishEncodings(ctx, o.tracks, req); err != nil {
		return err
	}
	err = s.attach(o, conn)
	if early := c.Quality(o.Info.Sid); early != nil {
		s.subscribed(early, codec)
	}
	return err
}

// layers describes the spatial layers or simulcast encodings of a camera, smallest first.
func (s *source) layers() (out []*livekit.VideoLayer) {
	sizes, rates, count := clip.Sizes, s.rates, len(s.video)
	if s.svc != nil {
		sizes, rates, count = clip.SVCSizes, clip.SVCBitrates, len(clip.SVCSizes)
	}
	for i := range count {
		e := i + len(sizes) - count
		l := &livekit.VideoLayer{
			Quality: livekit.VideoQuality(e), Width: uint32(sizes[e][0]), Height: uint32(sizes[e][1]), Bitrate: uint32(rates[e]), SpatialLayer: int32(i),
		}
		if len(s.video) > 1 {
			l.Rid = encodingNames[i]
		}
		out = append(out, l)
	}
	return out
}

// attach starts sending to o, on the connection that it was published on.
func (s *source) attach(o *output, conn *mediaio.Conn) error {
	for i := range o.packets {
		stream := conn.Stream(o.SSRC(i))
		if stream == nil {
			return errors.New("the server's answer does not accept the track")
		}
		o.streams = append(o.streams, stream)
		o.packets[i].Header = rtp.Header{Version: 2, SequenceNumber: uint16(rand.UintN(1 << 15)), Timestamp: rand.Uint32()}
		if err := o.Name(&o.packets[i], i); err != nil {
			return err
		}
	}
	s.out.Store(o)
	return nil
}

// moveSources moves the sources to a new connection of the same session.
func moveSources(ctx context.Context, c *client.Client, conn *mediaio.Conn, sources []*source) error {
	var moving []*source
	var outputs []*output
	var published []*client.Published
	for _, s := range sources {
		if o := s.detach(); o != nil {
			next := &output{tracks: o.tracks, packets: make([]rtp.Packet, len(o.packets)), sending: make([]bool, len(o.sending))}
			next.muted = o.muted
			next.wanted.Store(o.wanted.Load())
			moving, outputs, published = append(moving, s), append(outputs, next), append(published, o.Published)
		}
	}
	if len(moving) == 0 {
		return nil
	}
	published, err := c.Continue(ctx, published)
	if err != nil {
		return err
	}
	for i, s := range moving {
		outputs[i].Published = published[i]
		err = errors.Join(err, s.attach(outputs[i], conn))
	}
	return err
}

// subscribed records which encodings have subscribers (dynacast).
func (s *source) subscribed(u *livekit.SubscribedQualityUpdate, codec string) {
	o := s.out.Load()
	if o == nil || !s.isVideo() || u.TrackSid != o.Info.Sid {
		return
	}
	i := slices.IndexFunc(u.SubscribedCodecs, func(c *livekit.SubscribedCodec) bool { return strings.HasSuffix(strings.ToLower(c.Codec), codec) })
	if i < 0 {
		return
	}
	wanted, streams := uint32(0), len(o.tracks) // SVC is one stream, and livekit-client does not pause individual layers
	for _, q := range u.SubscribedCodecs[i].Qualities {
		if e := int(q.Quality) - (len(clip.Bitrates) - streams); q.Enabled && e < streams {
			wanted |= 1 << max(e, 0)
		}
	}
	o.wanted.Store(wanted)
}

// detach stops sending and returns the previous output, or nil.
func (s *source) detach() *output {
	o := s.out.Swap(nil)
	if o != nil {
		s.requests.Add(int64(o.Keyframes.Load()))
	}
	return o
}

// reportMute notifies the server if the source has been muted or unmuted.
func (s *source) reportMute(c *client.Client) {
	if o, muted := s.out.Load(), s.muted.Load(); o != nil && o.muted != muted {
		o.muted = muted
		_ = c.Mute(o.Info.Sid, muted) // a closed connection is detected elsewhere
	}
}

// setMuted applies the script's state.
func (s *source) setMuted(muted bool) {
	if s.muted.Load() != muted {
		s.muted.Store(muted)
		notify(s.toggled)
	}
}

// keyframes returns how many keyframe requests have arrived.
func (s *source) keyframes() int64 {
	n := s.requests.Load()
	if o := s.out.Load(); o != nil {
		n += int64(o.Keyframes.Load())
	}
	return n
}

// tick sends the video frame or audio packet that is scheduled for now.
func (s *source) tick(now time.Time, r *rand.Rand, buf []byte) {
	at := now.Sub(s.room.start)
	if _, present := s.room.script.Present(s.member, at); !present {
		return // subscribers must not count a gap
	}
	if !s.isVideo() {
		s.speak(now, s.scriptSlot(int64(at/script.SlotLength)), buf)
		return
	}
	s.setMuted(s.kind == livekit.TrackSource_CAMERA && !s.room.script.CameraOn(s.member, at))
	o := s.out.Load()
	if s.muted.Load() && (o == nil || o.frames >= mutedFrames) {
		return
	}
	s.number++
	if o == nil {
		return
	}
	o.frames++
	requests := o.Keyframes.Load()
	key := requests != o.keyframeRequests
	o.keyframeRequests = requests
	spread := .8 + .4*r.Float64() // vary the frame size
	wanted := o.wanted.Load()
	for i := range o.packets {
		o.packets[i].Timestamp += uint32(s.interval * 90000 / time.Second)
	}
	for i, was := range o.sending {
		o.sending[i] = wanted>>i&1 == 1
		switch {
		case !o.sending[i]:
		case s.svc != nil:
			s.svc.Picture(s.number, key || !was, time.Now, func(p clip.SVCPacket) {
				if o.SetDescriptor(&o.packets[i], p.Dependencies) == nil { // the extension ID comes from the server's answer, so it is valid
					s.send(o, i, p.Payload, p.Marker)
				}
			})
		default:
			for range s.video[i].Next(s.number, key || !was, int(float64(s.sizes[i])*spread)) {
				payload, last := s.video[i].Packet(buf, time.Now())
				s.send(o, i, payload, last)
			}
		}
	}
}

// send sends the next packet of a stream.
func (s *source) send(o *output, stream int, payload []byte, marker bool) {
	p := &o.packets[stream]
	p.Payload, p.Marker = payload, marker
	if o.streams[stream].Write(p) == nil {
		s.sent.Add(1)
	}
	p.SequenceNumber++
}

// speak sends 20 ms of audio, or an occasional DTX packet during silence. Browsers also send DTX packets while muted.
func (s *source) speak(now time.Time, slot int64, buf []byte) {
	at := time.Duration(slot) * script.SlotLength
	_, open := s.room.script.MicrophoneOpen(s.member, at)
	s.setMuted(!open)
	voice := open && s.room.script.Speaks(s.member, at)
	if voice {
		s.number++
	}
	o := s.out.Load()
	if o == nil {
		return
	}
	s.samples += 960
	if !voice && now.Sub(s.lastAudioAt) < silenceInterval {
		return
	}
	p := &o.packets[0]
	p.Timestamp += s.samples
	s.lastAudioAt, s.samples = now, 0
	level := uint8(silenceLevel)
	if voice {
		level = speechLevel
	}
	if o.SetPacketLevel(p, level, voice) == nil {
		s.audio.SetSlot(slot)
		s.send(o, 0, s.audio.Packet(buf, s.number, voice, time.Now()), false)
	}
}

// notify signals a channel of capacity 1 without blocking.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
