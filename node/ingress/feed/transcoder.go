package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/nut"
)

const (
	// maxBacklogFrames and maxBacklogSize (in bytes) limit what waits for a transcoder, to a few seconds of media. Beyond
	// them, frames are dropped until the next keyframe, so that a node short of CPU does not fall further and further behind.
	maxBacklogFrames = 128
	maxBacklogSize   = 2 * av.MaxFrameSize
	// transcodeTimeout is how long a transcoder may produce nothing, if it has received more frames than a decoder holds back.
	transcodeTimeout = 30 * time.Second
	maxHeldFrames    = 16
)

// conversion runs ffmpeg on the NUT stream that feed writes, whose timestamps include timestampOffset. It calls progress for
// each decoded frame.
type conversion func(ctx context.Context, feed feeder, progress func()) error

// transcoder queues the frames of one stream for a conversion.
type transcoder struct {
	session *session
	stop    func() // ends the process and waits for it
	done    chan struct{}
	err     error // valid once done is closed

	backlog     chan av.Frame
	backlogSize atomic.Int64
	queued      time.Duration // the DTS of the latest frame that was not dropped
	skipping    bool
	dropped     int

	produced   atomic.Bool // since the previous write
	unanswered int         // frames since the latest output
	healthyAt  time.Time   // when unanswered was last within maxHeldFrames
}

// startTranscoder starts a conversion on another goroutine. It receives preroll before the frames that are written.
func (s *session) startTranscoder(in *av.Stream, preroll []av.Frame, convert conversion) *transcoder {
	ctx, cancel := context.WithCancel(s.ctx)
	t := &transcoder{session: s, done: make(chan struct{}), backlog: make(chan av.Frame, maxBacklogFrames)}
	t.stop = func() {
		cancel()
		<-t.done
	}
	var flushed atomic.Bool
	feed := func(ctx context.Context, pipe io.Writer) error {
		w := nut.NewWriter(pipe, in)
		write := func(f av.Frame) error {
			f.PTS += timestampOffset
			return w.Write(f)
		}
		for _, f := range preroll {
			if err := write(f); err != nil {
				return err
			}
		}
		for preroll = nil; ; {
			select {
			case <-ctx.Done():
				return nil
			case f, ok := <-t.backlog:
				if !ok {
					flushed.Store(true)
					return nil
				}
				t.backlogSize.Add(-int64(len(f.Data)))
				if err := write(f); err != nil {
					return err
				}
			}
		}
	}
	s.unit.Go(&s.workers, func() {
		defer close(t.done)
		err := convert(ctx, feed, func() { t.produced.Store(true) })
		if err == nil && !flushed.Load() {
			err = errors.New("ffmpeg stopped before the end of the input")
		}
		if err != nil && ctx.Err() == nil {
			t.err = fmt.Errorf("transcoding failed: %w", err)
		}
	})
	return t
}

// failure returns the error with which the conversion has ended, if it has.
func (t *transcoder) failure() error {
	select {
	case <-t.done:
		return t.err
	default:
		return nil
	}
}

// write queues a frame, or drops it if ffmpeg is too far behind.
func (t *transcoder) write(f av.Frame) error {
	if err := t.failure(); err != nil {
		return err
	}
	if t.unanswered++; t.produced.Swap(false) {
		t.unanswered = 0
	}
	if t.unanswered <= maxHeldFrames {
		t.healthyAt = time.Now()
	} else if time.Since(t.healthyAt) > transcodeTimeout {
		return fmt.Errorf("transcoding failed: ffmpeg produced nothing for %s; the input may be damaged", transcodeTimeout)
	}
	full := len(t.backlog) == cap(t.backlog) || t.backlogSize.Load()+int64(len(f.Data)) > maxBacklogSize
	// With intra refresh, a keyframe may never come, and the image recovers without one.
	resumes := f.Key || f.Stream.Codec() == av.H264 && f.DTS-t.queued > maxKeyframeInterval
	if t.skipping = full || t.skipping && !resumes; t.skipping {
		if t.dropped++; t.dropped%1000 == 1 {
			t.session.env.Log.Warn("an ingress drops frames because transcoding is too slow; choose a smaller preset or add CPU", "video", f.Stream.Video, "dropped", t.dropped)
		}
		return nil
	}
	t.backlogSize.Add(int64(len(f.Data)))
	t.backlog <- f
	t.queued = f.DTS
	return nil
}

// flush ends the input, and reports whether all output was emitted before ctx was done.
func (t *transcoder) flush(ctx context.Context) bool {
	close(t.backlog)
	select {
	case <-t.done:
		return true
	case <-ctx.Done():
		return false
	}
}
