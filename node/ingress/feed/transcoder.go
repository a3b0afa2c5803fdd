package feed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"maille/node/ffmpeg"
	"maille/node/ingress/av"
	"maille/node/ingress/nut"
)

const (
	// maxBacklogFrames and maxBacklogSize (in bytes) limit what waits for a transcoder, to a few seconds of media. Beyond
	// them, frames are dropped until the next keyframe, so that a node short of CPU does not fall further and further behind.
	maxBacklogFrames = 128
	maxBacklogSize   = 2 * av.MaxFrameSize
	// transcodeTimeout is how long a transcoder may receive frames without producing any.
	transcodeTimeout = 30 * time.Second
)

// transcoder is an ffmpeg process that converts one stream. Its failure ends the session.
type transcoder struct {
	session *session
	stop    func() // ends the process and waits for it
	done    chan struct{}

	backlog     chan av.Frame
	backlogSize atomic.Int64
	skipping    bool
	dropped     int

	produced   atomic.Bool // since the previous write
	producedAt time.Time
}

// startTranscoder starts ffmpeg with the given output arguments. emit is called on another goroutine.
func (s *session) startTranscoder(in *av.Stream, outputArgs []string, emit func(int, av.Frame)) *transcoder {
	ctx, cancel := context.WithCancel(s.ctx)
	t := &transcoder{session: s, done: make(chan struct{}), backlog: make(chan av.Frame, maxBacklogFrames), producedAt: time.Now()}
	t.stop = func() {
		cancel()
		<-t.done
	}
	var flushed atomic.Bool
	feed := func(ctx context.Context, pipe io.Writer) error {
		for w := nut.NewWriter(pipe, in); ; {
			select {
			case <-ctx.Done():
				return nil
			case f, ok := <-t.backlog:
				if !ok {
					flushed.Store(true)
					return nil
				}
				t.backlogSize.Add(-int64(len(f.Data)))
				if err := w.Write(f); err != nil {
					return err
				}
			}
		}
	}
	s.unit.Go(&s.workers, func() {
		defer close(t.done)
		err := runFFmpeg(ctx, s.unit, slices.Concat(ffmpeg.DecoderArgs(), nut.InputArgs(), outputArgs), []feeder{feed}, func(index int, f av.Frame) error {
			t.produced.Store(true)
			emit(index, f)
			return nil
		})
		if err == nil && !flushed.Load() {
			err = errors.New("ffmpeg stopped before the end of the input")
		}
		if err != nil && ctx.Err() == nil {
			s.fail(fmt.Errorf("transcoding failed: %w", err))
		}
	})
	return t
}

// write queues a frame, or drops it if ffmpeg is too far behind.
func (t *transcoder) write(f av.Frame) error {
	if t.produced.Swap(false) {
		t.producedAt = time.Now()
	} else if time.Since(t.producedAt) > transcodeTimeout {
		return fmt.Errorf("transcoding failed: ffmpeg produced nothing for %s; the input may be damaged", transcodeTimeout)
	}
	full := len(t.backlog) == cap(t.backlog) || t.backlogSize.Load()+int64(len(f.Data)) > maxBacklogSize
	if t.skipping = full || t.skipping && !f.Key; t.skipping {
		if t.dropped++; t.dropped%1000 == 1 {
			t.session.env.Log.Warn("an ingress drops frames because transcoding is too slow; choose a smaller preset or add CPU", "video", f.Stream.Video, "dropped", t.dropped)
		}
		return nil
	}
	t.backlogSize.Add(int64(len(f.Data)))
	t.backlog <- f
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
