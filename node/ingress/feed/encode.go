package feed

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/nut"
	"maille/node/util/ffmpeg"
	"maille/relay/fault"
)

// videoPipeline transcodes video with two ffmpeg processes: one decodes and scales, and the other encodes at a constant frame
// rate. Between them, frames are dropped or repeated. ffmpeg's own filter for that holds each frame until the next one arrives,
// which for a slide can take minutes.
type videoPipeline struct {
	unit     *fault.Unit
	in       *av.Stream
	encoding videoEncoding
	emit     func(layer int, f av.Frame)

	still  chan time.Duration // the timestamp up to which the latest frame is repeated; capacity 1
	origin atomic.Int64       // the timestamp of the encoder's first frame
}

// repeatUntil does not block. If the encoder is behind, a later call makes up for this one.
func (p *videoPipeline) repeatUntil(pts time.Duration) {
	select {
	case p.still <- pts:
	default:
	}
}

// run is a conversion.
func (p *videoPipeline) run(ctx context.Context, feed feeder, progress func()) error {
	var decoding sync.WaitGroup
	defer decoding.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	decoded, top := make(chan av.Frame), p.encoding.top()
	p.unit.Go(&decoding, func() {
		defer close(decoded)
		// The reader fills one buffer while resample holds the two frames before it.
		decoder := process{args: p.decoderArgs(), feeders: []feeder{feed}, buffers: 3, bufferSize: top.width * top.height * 3 / 2}
		if err := decoder.run(ctx, p.unit, func(_ int, f av.Frame) error {
			progress()
			select {
			case decoded <- f:
			case <-ctx.Done():
			}
			return ctx.Err()
		}); err != nil {
			cancel(err)
		}
	})
	resample := func(ctx context.Context, w io.Writer) error {
		growPipe(w)
		return p.resample(ctx, w, decoded)
	}
	return process{args: p.encoderArgs(), feeders: []feeder{resample}}.run(ctx, p.unit, func(layer int, f av.Frame) error {
		f.PTS += time.Duration(p.origin.Load())
		f.DTS = f.PTS
		p.emit(layer, f)
		return nil
	})
}

// resample writes one raw frame for each tick of the frame rate.
func (p *videoPipeline) resample(ctx context.Context, w io.Writer, decoded <-chan av.Frame) (err error) {
	var latest []byte
	var next int64 // tick
	written := true
	writeUpTo := func(tick int64) {
		for ; next <= tick && latest != nil && err == nil; next++ {
			_, err = w.Write(latest)
			written = true
		}
	}
	tickOf := func(pts time.Duration) int64 { // when the rate is halved, rounding at 0.5 would depend on jitter
		return int64(math.Floor((pts-time.Duration(p.origin.Load())).Seconds()*p.encoding.frameRate + 0.25))
	}
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case until := <-p.still:
			writeUpTo(tickOf(until))
		case f, ok := <-decoded:
			if !ok {
				if !written {
					writeUpTo(next)
				}
				return err
			}
			if f.PTS -= timestampOffset; latest == nil {
				p.origin.Store(int64(f.PTS))
			}
			writeUpTo(tickOf(f.PTS) - 1)
			latest, written = f.Data, false
			writeUpTo(tickOf(f.PTS))
		}
	}
	return err
}

// progressiveTags are codecs of screen recordings. They skip the deinterlacer, which holds each frame until the next.
var progressiveTags = []av.Tag{"FMP4", "mp4v", "MJPG", "jpeg", "MPNG", "png ", "rle ", "tscc", "tsc2", "theo", "FLV1", "FSV1"}

// decoderArgs returns the arguments that produce raw frames of the top layer. They are padded if the input changes its shape
// without notice.
func (p *videoPipeline) decoderArgs() []string {
	in, top, filters := p.in, p.encoding.top(), []string{nut.SkipHidden}
	addIf := func(needed bool, filter string) {
		if needed {
			filters = append(filters, filter)
		}
	}
	addIf(in.Interlaced || in.Codec() == "" && !slices.Contains(progressiveTags, in.Tag), "yadif=deint=interlaced")
	if in.Orientation.Transpose {
		top.width, top.height = top.height, top.width
	}
	scale := fmt.Sprintf("scale=%d:%d:flags=bilinear:out_range=tv", top.width, top.height)
	if in.Codec() != av.H264 && (in.PixelAspect == 0 || in.PixelAspect == 1) {
		scale += fmt.Sprintf(":force_original_aspect_ratio=decrease:force_divisible_by=2,pad=%d:%d:-1:-1", top.width, top.height)
	}
	filters = append(filters, scale, "format=yuv420p")
	addIf(in.Orientation.Transpose, "transpose=cclock_flip")
	addIf(in.Orientation.FlipX, "hflip")
	addIf(in.Orientation.FlipY, "vflip")
	return slices.Concat(ffmpeg.DecoderArgs(), nut.InputArgs(), []string{
		"-filter_threads", "1", "-vf", strings.Join(filters, ","), "-c:v", "rawvideo", "-threads", "1", "-enc_time_base", "1:90000",
		"-avioflags", "direct", // one write for each frame
	})
}

// encoderArgs returns the arguments for one stream per layer. Each layer is scaled from the one above it.
func (p *videoPipeline) encoderArgs() []string {
	e := p.encoding
	var graph strings.Builder
	graph.WriteString("[0:v]setsar=1")
	// Raw frames carry no colour space. Where the input's is not known, this assumes what players assume.
	if in := p.in; in.BT709 || in.Codec() != av.H264 && in.Codec() != av.VP8 && min(in.Width, in.Height) >= hd.height {
		graph.WriteString(",setparams=colorspace=bt709:color_primaries=bt709:color_trc=bt709")
	}
	for i := len(e.layers) - 1; i > 0; i-- {
		fmt.Fprintf(&graph, ",split[layer%d][rest%[1]d];[rest%[1]d]scale=%d:%d:flags=bilinear,setsar=1", i, e.layers[i-1].width, e.layers[i-1].height)
	}
	graph.WriteString("[layer0]")

	frames := fmt.Sprint(math.Round(e.frameRate * keyframeInterval.Seconds()))
	args := []string{
		"-probesize", "32", "-f", "rawvideo", "-pixel_format", "yuv420p", "-video_size", fmt.Sprintf("%dx%d", e.top().width, e.top().height),
		"-framerate", fmt.Sprint(e.frameRate), "-i", pipeNames[0],
		"-filter_complex_threads", "1", "-filter_complex", graph.String(), "-c:v", encoderNames[e.codec], "-g", frames, "-keyint_min", frames,
	}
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
