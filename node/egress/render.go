package egress

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/relay/fault"
)

// rendering is a finished file in temporary storage.
type rendering struct {
	content   io.ReaderAt
	size      int64
	extension string
	duration  time.Duration
	media     *footage.Selection
}

// render turns a selection into files, and passes them to store in order. There are several only if the video codec
// changes and ffmpeg cannot transcode it.
func (j *job) render(ctx context.Context, media *footage.Selection, store func(r rendering, last bool) error) error {
	keep, converts := j.plan.Converts(media.Tracks(), checkFFmpeg)
	if (converts || j.plan.Composite()) && !j.workspace.skipComposition {
		c, err := j.convert(ctx, media, keep)
		if err != nil {
			return err
		}
		defer c.close()
		final := errors.Is(c.err, file.ErrEmpty) || errors.Is(c.err, fault.ErrPanic) || media.Err() != nil
		if c.err == nil || final || ctx.Err() != nil || j.plan.NeedsFFmpeg() {
			return c.deliver(ctx, store)
		}
		j.log.Warn("recording will keep the published codecs, because ffmpeg has failed", "err", c.err)
	}
	pieces, err := media.SplitByCodec(ctx)
	if err != nil {
		return err
	}
	for i, piece := range pieces {
		joined, err := piece.Join(ctx, j.plan.Kind(), j.workspace.temp())
		if err != nil {
			return err
		}
		err = store(rendering{joined, joined.Size, string(joined.Kind), joined.End, piece}, i == len(pieces)-1)
		_ = joined.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// maxConversions limits how many recordings are encoded concurrently after their end. Each run uses at most one core,
// and only the CPU time that live meetings leave unused.
const maxConversions = 2

// convert waits for a free conversion slot, then runs ffmpeg on the media until it has ended.
func (j *job) convert(ctx context.Context, media *footage.Selection, keep compose.Keep) (*composition, error) {
	select {
	case j.workspace.converting <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-j.workspace.converting }()
	if err := j.awaitEncoder(ctx); err != nil {
		return nil, err
	}
	defer j.releaseEncoder()
	c, err := j.encode(ctx, media, encoding{file: true, keep: keep})
	if err == nil {
		<-c.done
	}
	return c, err
}

// deliver waits for ffmpeg to finish, and passes the resulting file to store.
func (c *composition) deliver(ctx context.Context, store func(r rendering, last bool) error) error {
	select {
	case <-c.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.err != nil {
		return c.err
	}
	f, err := os.Open(filepath.Join(c.dir, c.name))
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return store(rendering{f, info.Size(), filepath.Ext(c.name)[1:], c.end, c.media}, true)
}
