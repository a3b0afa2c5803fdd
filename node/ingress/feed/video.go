package feed

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"maille/node/ffmpeg"
	"maille/node/ingress/av"
	"maille/node/overload"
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

var encoderNames = map[av.Codec]string{av.H264: "libx264", av.VP8: "libvpx"}

// videoPath passes H.264 through if browsers can play it, and transcodes everything else.
type videoPath struct {
	path
	parser av.H264Parser

	lastIDR       time.Duration // 0 before the first frame
	warned        bool
	rareKeyframes bool
	release       func() // returns the encoder slot; nil if none is held
}

func (v *videoPath) push(f av.Frame) error {
	idr := false
	if f.Stream.Codec() == av.H264 {
		var ok bool
		if f, idr, ok = v.parser.Parse(f); !ok {
			return nil
		}
		v.watchKeyframes(f, idr)
	}
	reason := v.reasonToTranscode(f.Stream)
	if f.Stream != v.in || (reason != "") != (v.transcoder != nil) {
		if !f.Key || reason == "" && !idr {
			return nil
		}
		if err := v.start(f, reason); err != nil {
			return err
		}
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
	case v.rareKeyframes:
		return "the video has too few keyframes"
	}
	return v.parser.Obstacle()
}

func (v *videoPath) watchKeyframes(f av.Frame, idr bool) {
	v.lastIDR = cmp.Or(v.lastIDR, f.DTS)
	interval := f.DTS - v.lastIDR
	if idr {
		v.lastIDR = f.DTS
	}
	if v.transcoder != nil {
		return
	}
	if interval > advisedKeyframeInterval && !v.warned {
		v.warned = true
		v.env.Log.Warn("new subscribers of an ingress wait for its next keyframe; set the encoder's keyframe interval to 1 or 2 s", "interval_above", advisedKeyframeInterval)
	}
	if interval > maxKeyframeInterval && f.Key && v.reserveEncoder() == nil {
		v.rareKeyframes = true
	}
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

// start sets the path up at a keyframe. It keeps the track unless the codec or the number of layers changes.
func (v *videoPath) start(f av.Frame, reason string) (err error) {
	v.reset(f)
	encoding := videoEncoding{codec: av.H264, layers: []layer{{width: f.Stream.Width, height: f.Stream.Height}}}
	if reason != "" {
		if err := v.reserveEncoder(); err != nil {
			return fmt.Errorf("the video needs transcoding, because %s: %w", reason, err)
		}
		encoding, _ = v.options.video()
		encoding = encoding.fit(f.Stream)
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
		v.transcoder = v.startTranscoder(f.Stream, encoding.args(f.Stream), encodedTo(v.out))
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

// args returns ffmpeg's output arguments, for one stream per layer. The top layer is padded if the input changes its
// shape without notice, and each other layer is scaled from the one above it.
func (e videoEncoding) args(in *av.Stream) []string {
	var graph strings.Builder
	graph.WriteString("[0:v]")
	if in.Interlaced || in.Codec() == "" {
		graph.WriteString("yadif=deint=interlaced,")
	}
	top := e.layers[len(e.layers)-1]
	fmt.Fprintf(&graph, "fps=%.4f,", e.frameRate)
	if in.Codec() == av.H264 || in.PixelAspect != 0 && in.PixelAspect != 1 {
		fmt.Fprintf(&graph, "scale=%d:%d:flags=bilinear", top.width, top.height)
	} else {
		fmt.Fprintf(&graph, "scale=%d:%d:flags=bilinear:force_original_aspect_ratio=decrease:force_divisible_by=2,pad=%[1]d:%[2]d:-1:-1", top.width, top.height)
	}
	graph.WriteString(",format=yuv420p,setsar=1")
	for i := len(e.layers) - 1; i > 0; i-- {
		fmt.Fprintf(&graph, ",split[layer%d][rest%[1]d];[rest%[1]d]scale=%d:%d:flags=bilinear,setsar=1", i, e.layers[i-1].width, e.layers[i-1].height)
	}
	graph.WriteString("[layer0]")

	frames := fmt.Sprint(math.Round(e.frameRate * keyframeInterval.Seconds()))
	args := []string{"-filter_complex_threads", "1", "-filter_complex", graph.String(), "-c:v", encoderNames[e.codec], "-g", frames, "-keyint_min", frames}
	if e.codec == av.H264 {
		args = append(args, "-preset", "superfast", "-tune", "zerolatency", "-profile:v", "baseline", "-sc_threshold", "0")
	} else {
		args = append(args, "-deadline", "realtime", "-cpu-used", "8", "-lag-in-frames", "0", "-auto-alt-ref", "0")
	}
	for i, l := range e.layers {
		option := func(name string, value int) { args = append(args, fmt.Sprintf("-%s:v:%d", name, i), fmt.Sprint(value)) }
		args = append(args, "-map", fmt.Sprintf("[layer%d]", i))
		option("b", l.bitrate)
		option("maxrate", l.bitrate)
		option("bufsize", l.bitrate/2) // limits the burst of a keyframe
		option("threads", min(1+l.width*l.height/1_000_000, 4))
	}
	return args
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
