package feed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"maille/node/ingress/av"
	"maille/node/ingress/pace"
	"maille/node/util/pause"
	"maille/relay/fault"
)

const (
	// startTimeout limits the time until the first track is published. It includes the wait for a keyframe.
	startTimeout = 30 * time.Second
	// liveStallTimeout is how long an encoder may send nothing. It is short because the stream key stays in use until
	// then. fileStallTimeout is the same for a download, and exceeds the length of an HLS segment.
	liveStallTimeout = 10 * time.Second
	fileStallTimeout = 30 * time.Second
	// drainTimeout limits the time for which the last frames are still sent after the input has ended. It is reached only if
	// a transcoder is short of CPU.
	drainTimeout = 15 * time.Second
	// readAheadSize is how much of an input is read before it is due, in bytes. It bridges a slow download.
	readAheadSize = 2 * av.MaxFrameSize
	stateInterval = 10 * time.Second
	// stillInterval is how often a frame is repeated while the input has neither audio nor video to drive that.
	stillInterval = 50 * time.Millisecond
)

var errNoMedia = errors.New("the input has no audio or video that can be played")

// session is one call of Run. Apart from the playout clock, it belongs to the goroutine of that call.
type session struct {
	ctx     context.Context
	fail    context.CancelCauseFunc
	env     Env
	options Options
	events  Events
	live    bool
	unit    *fault.Unit
	workers sync.WaitGroup
	clock   *playoutClock
	// position is how far the input has advanced on the timeline.
	position time.Duration

	audio audioPath
	video videoPath
}

// Run publishes a source until it ends, and then closes its tracks. It returns nil if the encoder disconnected or the
// file ended, and ctx.Err() if ctx is done. The text of any other error can be shown to the API's caller.
func Run(ctx context.Context, env Env, source Source, o Options, events Events) error {
	if err := CheckOptions(o); err != nil {
		return err
	}
	s := &session{env: env, options: o, events: events, live: source.live()}
	s.clock = &playoutClock{started: time.Now(), playout: pace.Playout{Live: s.live}}
	s.ctx, s.fail = context.WithCancelCause(ctx)
	s.unit = env.Faults.Unit(fault.Ingress, s.fail)
	s.audio.session, s.video.session = s, s
	var err error
	_ = s.unit.Do(func() { err = s.run(source) }) // a panic becomes the cause of s.ctx
	if s.ctx.Err() != nil {
		err = context.Cause(s.ctx)
	}
	s.fail(nil)
	s.workers.Wait()
	s.video.releaseEncoder()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

func (s *session) run(source Source) error {
	frames, room := make(chan av.Frame, readAheadSize/pace.MinFrameCost), semaphore.NewWeighted(readAheadSize)
	cost := func(f av.Frame) int64 { return int64(min(max(len(f.Data), pace.MinFrameCost), readAheadSize)) }
	var readErr error
	s.unit.Go(&s.workers, func() {
		readErr = source.read(s.ctx, s.env, s.unit, func(f av.Frame) error {
			if err := room.Acquire(s.ctx, cost(f)); err != nil {
				return err
			}
			frames <- f
			return nil
		})
		close(frames)
	})

	timeline, gate, stallTimeout := pace.Timeline{Live: s.live}, pace.Gate{Live: s.live}, fileStallTimeout
	if s.live {
		stallTimeout = liveStallTimeout
	}
	stalled, report := time.NewTimer(startTimeout), time.NewTicker(stateInterval)
	idle, admittedAt := time.NewTimer(pace.MaxDelay), time.Now()
	for {
		select {
		case <-s.ctx.Done():
			return s.ctx.Err()
		case <-stalled.C:
			if !s.published() {
				return fmt.Errorf("%w after %s", errNoMedia, startTimeout)
			}
			return fmt.Errorf("the input sent no media for %s", stallTimeout)
		case <-report.C:
			s.reportState()
		case <-idle.C: // beyond the jitter that playout absorbs, the clock of a live stream runs on
			if s.live {
				idle.Reset(stillInterval)
				if err := s.video.advance(s.position + time.Since(admittedAt) - pace.MaxDelay); err != nil {
					return err
				}
			}
		case f, ok := <-frames:
			if !ok {
				return s.finish(readErr)
			}
			room.Release(cost(f))
			f = timeline.Place(f, s.clock.now())
			if err := s.advanceTo(f.DTS, gate.Wait(f.DTS, len(f.Data), s.clock.now())); err != nil {
				return err
			}
			if err := s.route(f); err != nil {
				return err
			}
			admittedAt = time.Now()
			idle.Reset(pace.MaxDelay)
			if s.published() {
				stalled.Reset(stallTimeout)
			}
		}
	}
}

// advanceTo moves the position to a timestamp that is due after wait.
func (s *session) advanceTo(dts, wait time.Duration) error {
	for due := time.Now().Add(wait); pause.For(s.ctx, min(time.Until(due), stillInterval)); {
		left := max(time.Until(due), 0)
		if s.position = max(s.position, dts-left); left == 0 {
			return nil
		}
		if err := s.video.advance(s.position); err != nil {
			return err
		}
	}
	return s.ctx.Err()
}

func (s *session) route(f av.Frame) error {
	s.clock.admitted(f.DTS)
	if f.Stream.Video {
		return s.video.push(f)
	}
	return cmp.Or(s.audio.push(f), s.video.advance(s.position))
}

// finish sends the frames that are still on their way after the input has ended.
func (s *session) finish(err error) error {
	if err == nil && !s.published() {
		return errNoMedia
	}
	if err == nil { // reordered slides are due long after they were read
		err = s.advanceTo(s.video.highest, s.video.highest-s.position)
	}
	ctx, cancel := context.WithTimeout(s.ctx, drainTimeout)
	defer cancel()
	return cmp.Or(err, s.audio.tolerate(s.audio.drain(ctx)), s.video.drain(ctx))
}

func (s *session) published() bool { return s.audio.out != nil || s.video.out != nil }

func (s *session) reportTracks() {
	var tracks []Track
	for _, out := range []*output{s.audio.out, s.video.out} {
		if out != nil {
			tracks = append(tracks, out.Track)
		}
	}
	s.events.Tracks(tracks)
	s.reportState()
}

func (s *session) reportState() {
	if s.published() {
		s.events.State(s.audio.state(), s.video.state())
	}
}
