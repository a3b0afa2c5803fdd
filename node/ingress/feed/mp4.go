package feed

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"maille/node/ingress/av"
	"maille/node/ingress/mp4"
)

const (
	// maxSkipSize is how much of a file is downloaded to avoid another request, in bytes.
	maxSkipSize = 256 << 10
	// maxIndexSize limits what is buffered of an MP4 file without a length, in bytes. It holds the index of several hours.
	maxIndexSize = 32 << 20
)

var errNeedsRanges = errors.New("the MP4 file has its index at the end or cuts in its edit list, and the server does not support range requests")

// playMP4 plays a file in which ffmpeg can seek. It reads the index from body, which is at the start of the file.
func (p *puller) playMP4(ctx context.Context, body io.ReadCloser) error {
	file := &forwardReader{body: body, reopen: func(offset int64) (io.ReadCloser, error) { return p.openAt(ctx, offset) }}
	movie, err := p.readMovie(file)
	_ = file.body.Close()
	if err != nil {
		return err
	}
	clips := movie.Clips()
	if len(clips) > 1 {
		if body, err = p.openAt(ctx, 1); err != nil {
			return err
		}
		_ = body.Close()
	}
	return p.withRelay(ctx, func(ctx context.Context, address string) error {
		open := func(options ...string) []string {
			return input(address, "http,tcp", "mov", append(options, "-f", "mov")...)
		}
		if len(clips) == 1 {
			if err := p.playClip(ctx, movie, clips[0], open(), 0, nil); err != nil || p.played {
				return err
			}
			return errors.New("the MP4 file has no media, or its index is at the end and the server does not support range requests")
		}
		// If ffmpeg applied the edit list, the trimmed frames around a cut would overlap the others, and could not be told apart.
		seek := func(s mp4.Span) []string {
			return open("-ignore_editlist", "1", "-seek_timestamp", "1", "-ss", microseconds(s.Media), "-itsoffset", microseconds(s.Start-s.Media))
		}
		for _, c := range clips {
			audio := cmp.Or(c.Audio, c.Video) // without a span, all audio is dropped
			if err := p.playClip(ctx, movie, c, slices.Concat(seek(c.Video), seek(audio), []string{"-to", microseconds(c.Video.End)}), 1, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

// playStreamedMP4 plays a file whose length is unknown.
func (p *puller) playStreamedMP4(ctx context.Context, body io.ReadCloser) error {
	var start bytes.Buffer
	movie, err := p.readMovie(&forwardReader{body: io.NopCloser(io.TeeReader(io.LimitReader(body, maxIndexSize), &start))})
	if err != nil {
		return err
	}
	clips := movie.Clips()
	if len(clips) > 1 {
		return errNeedsRanges
	}
	return p.playClip(ctx, movie, clips[0], pipeInput(0, "mov"), 0, []feeder{copyFrom(io.MultiReader(&start, body), body)})
}

// readMovie leaves a malformed file to ffmpeg, which tolerates more.
func (p *puller) readMovie(file io.ReaderAt) (*mp4.Movie, error) {
	movie, err := mp4.Read(file)
	if errors.Is(err, mp4.ErrMalformed) || errors.Is(err, statusError(http.StatusRequestedRangeNotSatisfiable)) {
		p.log.Warn("an ingress cannot read the rotation and the edit list of its MP4 file")
		return new(mp4.Movie), nil
	}
	return movie, err
}

// playClip emits the frames of a clip, and as hidden frames those outside it that a decoder needs.
func (p *puller) playClip(
	ctx context.Context, movie *mp4.Movie, c mp4.Clip, inputs []string, audioInput int, feeders []feeder,
) error {
	describe := continuous(movie.Orientation)
	args := append(inputs, "-copyts", "-output_ts_offset", microseconds(timestampOffset))
	return p.demux(ctx, args, audioInput, feeders, func(f av.Frame) (av.Frame, bool) {
		f, _ = describe(f)
		f.PTS, f.DTS, f.Discontinuity = f.PTS-timestampOffset, f.DTS-timestampOffset, false
		if !f.Stream.Video {
			return f, c.Audio.Shows(f.PTS)
		}
		f.Hidden, f.DTS = !c.Video.Shows(f.PTS), max(f.DTS, c.Video.Start)
		return f, c.Video.Shows(f.DTS)
	})
}

func microseconds(d time.Duration) string { return fmt.Sprint(d.Microseconds(), "us") }

// openAt returns the file from an offset on, or errNeedsRanges.
func (p *puller) openAt(ctx context.Context, offset int64) (io.ReadCloser, error) {
	response, err := p.client.Get(ctx, p.url, fmt.Sprintf("bytes=%d-", offset), resumeTimeout)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusPartialContent {
		_ = response.Body.Close()
		return nil, errNeedsRanges
	}
	return response.Body, nil
}

// forwardReader reads a download at increasing offsets.
type forwardReader struct {
	body     io.ReadCloser
	position int64
	reopen   func(offset int64) (io.ReadCloser, error) // may be nil
}

func (r *forwardReader) ReadAt(b []byte, offset int64) (int, error) {
	if offset-r.position > maxSkipSize && r.reopen != nil {
		if body, err := r.reopen(offset); err == nil {
			_ = r.body.Close()
			r.body, r.position = body, offset
		} else if err != errNeedsRanges || offset > maxIndexSize {
			return 0, err
		}
	}
	if _, err := io.CopyN(io.Discard, r.body, offset-r.position); err != nil {
		return 0, err
	}
	r.position = offset + int64(len(b))
	return io.ReadFull(r.body, b)
}
