package egress

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"maille/node/egress/cast"
	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/node/egress/recorder"
	"maille/relay/fault"
)

// composition is the ffmpeg run that encodes a composite recording. It runs while the participants are being recorded,
// so that the file is ready soon after the recording ends.
type composition struct {
	dir, name string
	media     *footage.Selection
	end       time.Duration
	err       error
	done      chan struct{} // closed when the fields above are set
	cancel    context.CancelFunc
}

func (j *job) composes() bool { return j.plan.Composite() && !j.workspace.skipComposition }

// compose starts encoding the file of a composite recording. It reads media, and then the recorder's chunks.
func (j *job) compose(ctx context.Context, media *footage.Selection) (*composition, error) {
	if j.live == nil || !j.live.shared {
		return j.encode(ctx, media, encoding{live: j.recorder, file: true})
	}
	c, err := j.encode(ctx, media, encoding{live: j.recorder, file: true, to: j.live.Cast})
	j.live.composition = c
	return c, err
}

// encoding describes the input and outputs of an ffmpeg run.
type encoding struct {
	live *recorder.Recorder // nil if recording has stopped
	file bool               // whether to write a file
	keep compose.Keep
	to   *cast.Cast // live output, starting at offset from; may be nil
	from time.Duration
}

// encode starts an ffmpeg run in the background.
func (j *job) encode(ctx context.Context, media *footage.Selection, e encoding) (*composition, error) {
	dir, err := os.MkdirTemp(j.workspace.temp(), "compose-*")
	if err != nil {
		return nil, err
	}
	c := &composition{dir: dir, name: "composed." + j.plan.Format(), media: media, done: make(chan struct{})}
	ctx, c.cancel = context.WithCancel(ctx)
	o := compose.Options{Dir: dir, From: e.from, Unit: j.unit, Parser: j.parser, Skipped: func(sid string, err error) {
		j.log.Warn("leaving out a track that cannot be decoded", "track", sid, "err", err)
	}}
	o.MissingFont = func(err error) { j.log.Warn("cannot draw a name in the recording", "err", err) }
	chunks := media.Chunks(ctx)
	o.End = media.Duration
	if e.live != nil {
		chunks, o.End = media.Follow(ctx, e.live.Stored(ctx), !j.plan.File), j.length
	}
	if e.file {
		o.Name = c.name
	}
	if e.to != nil {
		o.Live = e.to
	}
	o.Audio = j.plan.AudioOptions()
	release := func() {}
	if !j.plan.AudioOnly {
		o.Video = j.plan.VideoOptions()
		o.Video.Keep = e.keep
		release = j.takeEncoder()
	}
	c.err = fault.ErrPanic // unless Run returns
	j.unit.Go(nil, func() {
		defer close(c.done)
		defer release()
		defer c.cancel() // kills ffmpeg after a panic
		end, err := compose.Run(ctx, chunks, o)
		if err = cmp.Or(media.Err(), err); err != nil && ctx.Err() == nil && !errors.Is(err, file.ErrEmpty) {
			j.log.Warn("failed to encode recording", "err", err)
		}
		c.end, c.err = end, err
	})
	return c, nil
}

// close cancels any unfinished encoding and deletes the temporary files.
func (c *composition) close() {
	if c == nil {
		return
	}
	c.cancel()
	<-c.done
	_ = os.RemoveAll(c.dir)
}

// awaitEncoder reserves a video encoder for work that can wait.
func (j *job) awaitEncoder(ctx context.Context) (err error) {
	if !j.plan.AudioOnly {
		j.encoder, err = j.env.deps.Encoders.Wait(ctx)
	}
	return err
}

// takeEncoder passes the job's reserved encoder to the caller. A takeover has none and cannot wait, so it may exceed the
// limit.
func (j *job) takeEncoder() (release func()) {
	if release, j.encoder = j.encoder, nil; release == nil {
		return j.env.deps.Encoders.Force()
	}
	return release
}

// releaseEncoder gives up a reserved encoder that the job has not used.
func (j *job) releaseEncoder() {
	if j.encoder != nil {
		j.takeEncoder()()
	}
}
