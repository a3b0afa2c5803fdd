package compose

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/egress/file"
	"maille/node/util/ffmpeg"
	"maille/relay/codec"
)

// Keep selects when a single participant's video is copied as published. Otherwise it is re-encoded as H.264.
type Keep int

const (
	KeepNone Keep = iota
	// KeepH264 copies H.264 that has a constant resolution. Not all players can handle resolution changes.
	KeepH264
	KeepAll
)

// single builds the video of one participant, who fills the frame.
type single struct {
	ctx    context.Context
	dir    string
	opts   Video
	tracks []*videoTrack
	shown  []span
	tall   int // number of portrait keyframes minus number of other keyframes
}

// videoTrack is one of the participant's video tracks. There can be several, because a browser may use a different
// codec after it rejoins.
type videoTrack struct {
	track         file.Track
	width, height int
	resized       bool
	path          string // relative to dir
	file          *os.File
	out           *file.VideoWriter
}

// span is an interval during which one track is shown. It lasts until the next span.
type span struct {
	track *videoTrack
	from  time.Duration
}

func (s *single) note(file.Sample) error { return nil }

func (s *single) until(time.Duration) error { return nil }

func (s *single) addFrame(t file.Track, p file.Sample) error {
	r := s.findTrack(t.Number)
	if r == nil {
		r = &videoTrack{track: t, path: fmt.Sprintf("pictures-%d", t.Number)}
		f, err := os.Create(filepath.Join(s.dir, r.path))
		if err != nil {
			return err
		}
		r.file, r.out = f, file.NewVideoWriter(f, t)
		s.tracks = append(s.tracks, r)
	}
	if n := len(s.shown); n == 0 || s.shown[n-1].track != r {
		s.shown = append(s.shown, span{r, p.Time})
	}
	if size := r.track; p.Key && size.Describe(p.Data) == nil {
		s.measure(r, size.Width, size.Height)
	}
	return r.out.Add(p)
}

func (s *single) findTrack(number int) *videoTrack {
	if i := slices.IndexFunc(s.tracks, func(r *videoTrack) bool { return r.track.Number == number }); i >= 0 {
		return s.tracks[i]
	}
	return nil
}

func (s *single) measure(r *videoTrack, width, height int) {
	r.resized = r.resized || r.width > 0 && (r.width != width || r.height != height)
	r.width, r.height = width, height
	if height > width {
		s.tall++
	} else {
		s.tall--
	}
}

// kept reports whether the video is copied without re-encoding.
func (s *single) kept() bool {
	switch s.opts.Keep {
	case KeepAll:
		return true
	case KeepH264:
		return len(s.tracks) == 1 && s.tracks[0].track.Codec == codec.H264 && !s.tracks[0].resized
	}
	return false
}

func (s *single) close() (err error) {
	for _, r := range s.tracks {
		err = errors.Join(err, r.file.Close())
	}
	return err
}

func (s *single) finish(end time.Duration, audio, out string) error {
	if len(s.tracks) == 0 && audio == "" {
		return file.ErrEmpty
	}
	args := []string{"-copyts"}
	for _, r := range s.tracks {
		head, err := r.out.Finish(end)
		if err == nil {
			err = os.WriteFile(filepath.Join(s.dir, r.path+"-head"), head, 0o600)
		}
		if err != nil {
			return err
		}
		if r.track.Codec == codec.VP9 && !s.kept() {
			args = append(args, "-c:v", vp9Decoder)
		}
		args = append(append(args, ffmpeg.DecoderArgs()...), "-i", "concat:"+r.path+"-head|"+r.path)
	}
	if audio != "" {
		args = append(args, "-i", audio)
	}
	switch {
	case len(s.tracks) == 0:
	case s.kept():
		for i := range s.tracks {
			args = append(args, "-map", fmt.Sprintf("%d:v", i))
		}
		args = append(args, "-c:v", "copy")
	default:
		args = append(args, "-filter_complex_threads", "1", "-filter_complex", s.graph(), "-map", "[out]")
		args = append(args, s.opts.encoder()...)
	}
	if audio != "" {
		args = append(args, "-map", fmt.Sprintf("%d:a", len(s.tracks)), "-c:a", "copy")
	}
	return run(s.ctx, s.dir, append(args, "-t", fmt.Sprintf("%.3f", end.Seconds()), "-movflags", "+faststart", out)...)
}

// graph returns a filter graph that overlays each track on the previous ones while it is shown.
func (s *single) graph() string {
	w, h := s.opts.Width, s.opts.Height
	if s.opts.Turn && s.tall > 0 != (h > w) {
		w, h = h, w
	}
	var graph strings.Builder
	fmt.Fprintf(&graph, "color=c=black:s=%dx%d:r=%d,format=yuv420p[p0]", w, h, s.opts.FPS)
	for i, r := range s.tracks {
		fmt.Fprintf(&graph, ";[%d:v]scale=%d:%d:force_original_aspect_ratio=decrease:force_divisible_by=2,pad=%d:%d:-1:-1,setsar=1[v%d]", i, w, h, w, h, i)
		fmt.Fprintf(&graph, ";[p%d][v%d]overlay=format=yuv420:enable='%s'[p%d]", i, i, s.when(r), i+1)
	}
	fmt.Fprintf(&graph, ";[p%d]null[out]", len(s.tracks))
	return graph.String()
}

// when returns an ffmpeg expression for the intervals during which a track is shown.
func (s *single) when(r *videoTrack) string {
	var times []string
	for i, at := range s.shown {
		switch {
		case at.track != r:
		case i+1 < len(s.shown):
			times = append(times, fmt.Sprintf("gte(t,%.3f)*lt(t,%.3f)", at.from.Seconds(), s.shown[i+1].from.Seconds()))
		default:
			times = append(times, fmt.Sprintf("gte(t,%.3f)", at.from.Seconds()))
		}
	}
	return strings.Join(times, "+")
}
