package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/ts"
)

// probeSize limits what ffmpeg reads of a live stream to find its format, in bytes. It includes the wait for a keyframe.
const probeSize = 32 << 20

var errAudioStarted = errors.New("the audio has started")

// liveTS plays a live MPEG-TS stream, whatever its audio is.
type liveTS struct {
	demuxer
	chunks <-chan []byte

	filter ts.Filter
	// probed is what ffmpeg has received before its first frame. The next audio mode starts with it, so as not to miss a keyframe.
	probed  []byte
	started atomic.Bool
}

func (l *liveTS) play(ctx context.Context) error {
	// ffmpeg starts as soon as it knows the streams of the first program, and does not wait to interleave them.
	input := pipeInput(0, "mpegts", "-f", "mpegts", "-scan_all_pmts", "0", "-fpsprobesize", "0", "-max_probe_packets", "25",
		"-analyzeduration", "12M", "-probesize", fmt.Sprint(probeSize))
	input = append(input, "-max_interleave_delta", "1")
	for {
		l.probed = nil
		l.started.Store(false)
		if err := l.tryAudioModes(func() error {
			return l.demux(ctx, input, 0, []feeder{l.feed}, func(f av.Frame) (av.Frame, bool) {
				l.started.Store(true)
				return f, true
			})
		}); !errors.Is(err, errAudioStarted) {
			return err
		}
	}
}

func (l *liveTS) feed(ctx context.Context, w io.Writer) error {
	_, err := w.Write(l.probed)
	for open := true; open && err == nil; {
		var data []byte
		select {
		case <-ctx.Done():
			return nil
		case data, open = <-l.chunks:
		}
		data, restart := l.filter.Write(data, !open, time.Now())
		switch {
		case restart:
			return errAudioStarted
		case l.started.Load() || len(l.probed) > probeSize:
			l.probed = nil
		default:
			l.probed = append(l.probed, data...)
		}
		_, err = w.Write(data)
	}
	return err
}
