package compose

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"

	"maille/node/egress/file"
	"maille/relay/codec"
	"maille/relay/fault"
)

// Options configures the output of Run.
type Options struct {
	// Dir is the directory for temporary files and the result.
	Dir string
	// Name is the output file, whose extension determines the format. It is "" if no file is wanted.
	Name string
	// End returns the duration of the recording. It is called after the last chunk has arrived; the chunks may extend
	// past the end.
	End func() time.Duration
	// Audio and Video configure audio and video. Either may be nil to omit it.
	Audio *Audio
	Video *Video
	// Live receives the output as it is encoded. It is nil if there are no live outputs.
	Live Live
	// From is the offset in the recording at which the composition starts.
	From time.Duration
	// Unit is the recording that the run belongs to. Parser runs the code that parses a publisher's media; a panic in it
	// drops the frame.
	Unit, Parser *fault.Unit
	// Skipped, if not nil, is called when a track is left out of a clip because ffmpeg cannot decode it.
	Skipped func(sid string, err error)
	// MissingFont, if not nil, is called once for each script that a name uses and no installed font covers.
	MissingFont func(err error)
}

// Live receives a recording while it is being encoded. Times are offsets in the recording.
type Live interface {
	// Video receives a Matroska file of H.264 video that starts with a keyframe. The file is deleted afterwards.
	Video(ctx context.Context, path string, from, length time.Duration) error
	// Audio reads ADTS-framed AAC from r until EOF.
	Audio(r io.Reader)
}

// videoOutput builds the video of a recording from samples that arrive in time order.
type videoOutput interface {
	note(s file.Sample) error
	addFrame(t file.Track, s file.Sample) error
	// until signals that all samples before the given time have arrived.
	until(now time.Duration) error
	// finish writes the video to the path out. If audio is not "", it names an audio file to mux in.
	finish(end time.Duration, audio, out string) error
	close() error
}

const (
	// liveReorderWindow replaces file.Late for live outputs. Samples that arrive later than this are dropped.
	liveReorderWindow = time.Second
	// markerTrack is an unused track number. Its samples mark the ends of chunks.
	markerTrack = 0
)

// Run composes the chunks of a recording as they arrive and returns its duration.
func Run(ctx context.Context, chunks iter.Seq[*file.Chunk], o Options) (end time.Duration, err error) {
	tracks := make(map[int]file.Track)
	late := file.Late
	if o.Live != nil {
		late = liveReorderWindow
	}
	samples := file.Merge(func(yield func(*file.Chunk) bool) {
		for p := range chunks {
			end = max(end, p.End)
			for _, t := range p.Tracks {
				tracks[t.Number] = t
			}
			p.Samples = append(p.Samples, file.Sample{Track: markerTrack, Time: p.End})
			if !yield(p) {
				return
			}
		}
	}, late)
	var f videoOutput
	switch {
	case o.Video == nil:
	case o.Video.Single && o.Live == nil:
		f = &single{ctx: ctx, dir: o.Dir, opts: *o.Video}
	default:
		f = newCompositor(ctx, o)
	}
	if f != nil {
		defer func() { err = errors.Join(err, f.close()) }()
	}
	var audio *soundtrack
	if o.Audio != nil {
		if audio, err = newSoundtrack(ctx, o); err != nil {
			return 0, err
		}
		defer func() { err = errors.Join(err, audio.close()) }()
	}
	for s := range samples {
		if audio != nil && audio.started() {
			if err := audio.until(s.Time); err != nil {
				return end, err
			}
		}
		switch t := tracks[s.Track]; {
		case s.Track == markerTrack:
			if f != nil {
				err = f.until(s.Time)
			}
		case t.Codec == codec.Opus && audio != nil:
			err = audio.add(t, s)
		case t.Codec == file.Notes && f != nil:
			err = f.note(s)
		case t.Video() && f != nil:
			err = f.addFrame(t, s)
		}
		if err != nil {
			return end, err
		}
	}
	if end = min(end, o.End()); end <= 0 {
		return 0, file.ErrEmpty
	}
	audioFile := ""
	if audio != nil && audio.started() {
		audioFile = audioFileName
		if err := errors.Join(audio.until(end), audio.close()); err != nil {
			return end, err
		}
	}
	switch {
	case f != nil:
		err = f.finish(end, audioFile, o.Name)
	case audioFile == "":
		return end, file.ErrEmpty
	case o.Name != "":
		err = mux(ctx, o.Dir, "", audioFile, end, o.Name)
	}
	if err != nil {
		return end, fmt.Errorf("mux audio and video: %w", err)
	}
	return end, nil
}

// mux combines already encoded video and audio into one file. Either may be "".
func mux(ctx context.Context, dir, video, audio string, end time.Duration, out string, options ...string) error {
	var args []string
	if video != "" {
		args = append(args, "-f", "concat", "-i", video)
	}
	if audio != "" {
		args = append(args, "-i", audio)
	}
	return run(ctx, dir, append(append(args, options...), "-c", "copy", "-t", fmt.Sprintf("%.3f", end.Seconds()), "-movflags", "+faststart", out)...)
}
