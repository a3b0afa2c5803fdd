package feed

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/pace"
	"maille/node/limits/overload"
	"maille/node/util/ffmpeg"
	"maille/proto/livekit"
)

// A keyframe request cannot reach an encoder, so a new subscriber waits for the next regular keyframe.
const (
	// keyframeInterval is that of transcoded video.
	keyframeInterval = time.Second
	// In pass-through, an interval above advisedKeyframeInterval is logged. Above maxKeyframeInterval the video is
	// transcoded, if an encoder is free. That is above x264's default of 250 frames, at 24 frames per second too.
	advisedKeyframeInterval = 4 * time.Second
	maxKeyframeInterval     = 11 * time.Second
)

// encoderRetryInterval is how often video that should be transcoded asks for an encoder.
const encoderRetryInterval = 10 * time.Second

var encoderNames = map[av.Codec]string{av.H264: "libx264", av.VP8: "libvpx"}

// videoPath passes H.264 through if browsers can play it, and transcodes everything else.
type videoPath struct {
	path
	parser   av.H264Parser
	gop      gop // empty while the stream is transcoded
	still    pace.Still
	pipeline *videoPipeline // that of the transcoder
	highest  time.Duration  // the highest PTS that is shown

	lastIDR time.Duration // 0 before the first frame
	warned  bool
	// preferred is the reason to transcode video that could pass through. It is set only once an encoder is reserved.
	preferred string
	retryAt   time.Time
	release   func() // returns the encoder slot; nil if none is held
}

func (v *videoPath) push(f av.Frame) error {
	independent := f.Key
	if f.Stream.Codec() == av.H264 {
		var ok bool
		if f, independent, ok = v.parser.Parse(f); !ok {
			return nil
		}
	}
	if v.transcoder != nil && f.Stream == v.in {
		return v.send(f)
	}
	if v.gop.add(f, independent); f.Hidden {
		return nil
	}
	if v.reasonToTranscode(f.Stream) == "" {
		v.considerTranscoding(f, independent)
	}
	if reason := v.reasonToTranscode(f.Stream); f.Stream != v.in || reason != "" {
		if len(v.gop.frames) == 0 || reason == "" && !independent {
			return nil
		}
		if err := v.start(f, reason); err != nil {
			return err
		}
	}
	return v.send(f)
}

func (v *videoPath) send(f av.Frame) error {
	if !f.Hidden {
		v.highest = max(v.highest, f.PTS)
	}
	v.still.Admitted(f.PTS, f.DTS, v.position, v.clock.now())
	return v.forward(f)
}

// advance keeps the latest frame on screen while the input reaches a position without another.
func (v *videoPath) advance(position time.Duration) error {
	until, overdue := v.still.Advance(position, v.clock.now())
	switch {
	case v.in == nil || until == 0:
		return nil
	case v.transcoder == nil:
		return v.transcodeStill(until)
	case overdue && v.in.Codec() == av.H264:
		return v.transcoder.write(av.Frame{Stream: v.in, PTS: until, DTS: until, Data: av.H264EndOfSequence()})
	}
	v.pipeline.repeatUntil(until)
	return v.transcoder.failure()
}

// transcodeStill starts to transcode a slide that has passed through so long ago that new subscribers need a keyframe.
func (v *videoPath) transcodeStill(at time.Duration) error {
	if len(v.gop.frames) == 0 {
		return nil
	}
	f := v.gop.frames[len(v.gop.frames)-1]
	if f.PTS, f.DTS = at, at; f.Hidden {
		return nil
	}
	if v.considerTranscoding(f, false); v.preferred == "" {
		return nil
	}
	if err := v.start(f, v.preferred); err != nil {
		return err
	}
	return v.forward(f)
}

// reasonToTranscode returns "" if the video can pass through.
func (v *videoPath) reasonToTranscode(in *av.Stream) string {
	switch {
	case v.options.Transcode || v.options.Video.GetEncodingOptions() != nil:
		return "the ingress asks for it"
	case in.Codec() != av.H264:
		return "the video is not H.264"
	case !v.options.allows(av.H264):
		return "room.enabled_codecs lacks video/H264"
	}
	return cmp.Or(v.preferred, v.parser.Obstacle())
}

// considerTranscoding decides whether video that can pass through is better transcoded. It needs a free encoder for that.
func (v *videoPath) considerTranscoding(f av.Frame, idr bool) {
	v.lastIDR = cmp.Or(v.lastIDR, f.DTS)
	interval, reason := f.DTS-v.lastIDR, ""
	if idr {
		v.lastIDR = f.DTS
	}
	switch {
	case len(v.gop.frames) == 0:
	case f.Stream.Orientation != av.Orientation{}:
		reason = "the video is rotated"
	case v.gop.frames[0].Hidden:
		reason = "the video is trimmed between two keyframes"
	case v.parser.IntraRefresh() && !idr:
		reason = "the video uses intra refresh"
	case interval > maxKeyframeInterval:
		reason = "the video has too few keyframes"
	case interval > advisedKeyframeInterval && !v.warned:
		v.warned = true
		v.env.Log.Warn("new subscribers of an ingress wait for its next keyframe; set the encoder's keyframe interval to 1 or 2 s", "interval_above", advisedKeyframeInterval)
	}
	if reason == "" || time.Now().Before(v.retryAt) {
		return
	}
	if err := v.reserveEncoder(); err == nil {
		v.preferred = reason
	} else if v.retryAt.IsZero() {
		v.env.Log.Warn("the video of an ingress passes through although it should be transcoded", "reason", reason, "error", err)
	}
	v.retryAt = time.Now().Add(encoderRetryInterval)
}

// reserveEncoder checks that the node can transcode, and takes a slot unless the path holds one.
func (v *videoPath) reserveEncoder() error {
	if v.release != nil {
		return nil
	}
	encoding, _ := v.options.video() // Run has checked it
	if !v.options.allows(encoding.codec) {
		return errors.New("the server's room.enabled_codecs has neither video/H264 nor video/VP8")
	}
	if err := ffmpeg.Require(v.ctx, ffmpeg.Encoder.Named(encoderNames[encoding.codec])); err != nil {
		return err
	}
	if v.env.Overload.Admit(overload.Recording) != nil {
		return ErrBusy
	}
	var ok bool
	if v.release, ok = v.env.Encoders.Try(); !ok {
		return ErrBusy
	}
	return nil
}

func (v *videoPath) releaseEncoder() {
	if v.release != nil {
		v.release()
	}
}

// start sets the path up at the last frame of the GOP. It keeps the track unless the codec or the number of layers changes.
func (v *videoPath) start(f av.Frame, reason string) (err error) {
	v.reset(f)
	encoding := videoEncoding{codec: av.H264, layers: []layer{{width: f.Stream.Width, height: f.Stream.Height}}}
	if reason != "" {
		if err := v.reserveEncoder(); err != nil {
			return fmt.Errorf("the video needs transcoding, because %s: %w", reason, err)
		}
		encoding, _ = v.options.video()
		encoding = encoding.fit(f.Stream)
		if reason == v.preferred && v.out != nil { // a new track would interrupt the subscribers
			encoding.layers = encoding.layers[max(len(encoding.layers)-len(v.out.queues), 0):]
		}
		v.env.Log.Info("transcoding the video of an ingress", "reason", reason, "codec", encoding.codec, "layers", len(encoding.layers))
	}
	request := encoding.request(v.options.Video)
	if v.out == nil || v.out.Track.Track.Mime() != string(encoding.codec) || len(v.out.queues) != len(encoding.layers) {
		if v.out != nil {
			v.out.close()
		}
		if v.out, err = v.newOutput(encoding.codec, len(encoding.layers), request); err != nil {
			return err
		}
	}
	v.out.Request = request
	if reason != "" {
		v.pipeline = &videoPipeline{unit: v.unit, in: f.Stream, encoding: encoding, emit: encodedTo(v.out), still: make(chan time.Duration, 1)}
		v.transcoder = v.startTranscoder(f.Stream, v.gop.takePreroll(), v.pipeline.run)
	}
	v.reportTracks()
	return nil
}

// encodedTo returns a function that sends the encoder's frames to out.
func encodedTo(out *output) func(layer int, f av.Frame) {
	parsers := make([]av.H264Parser, len(out.queues))
	return func(layer int, f av.Frame) {
		ok := layer < len(parsers)
		if ok && f.Stream.Codec() == av.H264 {
			f, _, ok = parsers[layer].Parse(f)
		}
		if ok {
			out.send(layer, f)
		}
	}
}

// request describes the track. As in the client SDKs, a single layer is HIGH and several count up from LOW.
func (e videoEncoding) request(given *livekit.IngressVideoOptions) *livekit.AddTrackRequest {
	r := &livekit.AddTrackRequest{Type: livekit.TrackType_VIDEO, Name: given.GetName(), Source: cmp.Or(given.GetSource(), livekit.TrackSource_CAMERA)}
	for i, l := range e.layers {
		r.Width, r.Height = uint32(l.width), uint32(l.height)
		r.Layers = append(r.Layers, &livekit.VideoLayer{Quality: livekit.VideoQuality(i), Width: r.Width, Height: r.Height, Bitrate: uint32(l.bitrate)})
	}
	if len(r.Layers) == 1 {
		r.Layers[0].Quality = livekit.VideoQuality_HIGH
	}
	return r
}

func (v *videoPath) state() *livekit.InputVideoState {
	if v.in == nil {
		return nil
	}
	bitrate, frameRate := v.rates()
	return &livekit.InputVideoState{
		MimeType: string(v.in.Codec()), AverageBitrate: bitrate, Width: uint32(v.in.Width), Height: uint32(v.in.Height),
		Framerate: math.Round(100*cmp.Or(frameRate, v.in.FrameRate)) / 100,
	}
}
