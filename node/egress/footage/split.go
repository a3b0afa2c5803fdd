package footage

import (
	"context"
	"maps"
	"slices"
	"time"

	"maille/node/egress/file"
)

// maxSplits limits the files that a publisher can cause by changing its codec. Beyond it, each codec gets one file,
// from its first use to its last.
const maxSplits = 8

// window is a part of a selection that has one video track.
type window struct {
	track    int
	from, to time.Duration // offsets in the recording
}

// SplitByCodec divides a participant's recording where its video codec changes, because players show only one video
// track of a file. It returns at least one selection.
func (s *Selection) SplitByCodec(ctx context.Context) ([]*Selection, error) {
	if s.opts.Composite || file.VideoTracks(s.Tracks()) < 2 {
		return []*Selection{s}, nil
	}
	windows := []window{{from: s.from, to: NoLimit}}
	for sample := range s.Samples(ctx) {
		switch w, at := &windows[len(windows)-1], s.from+sample.Time; {
		case !s.tracks[sample.Track-1].Video() || !sample.Key || w.track == sample.Track:
		case w.track == 0:
			w.track = sample.Track
		default:
			w.to = at - 1
			windows = append(windows, window{sample.Track, at, NoLimit})
		}
	}
	if len(windows) > maxSplits {
		windows = joinByTrack(windows)
	}
	var out []*Selection
	for _, w := range windows {
		out = append(out, s.within(w))
	}
	return out, s.err
}

func joinByTrack(windows []window) (out []window) {
	for _, w := range windows {
		if i := slices.IndexFunc(out, func(o window) bool { return o.track == w.track }); i >= 0 {
			out[i].to = w.to
		} else {
			out = append(out, w)
		}
	}
	return out
}

func (s *Selection) within(w window) *Selection {
	out := &Selection{
		archive: s.archive, opts: s.opts, parts: slices.Clone(s.parts), tracks: slices.Clone(s.tracks),
		omitted: maps.Clone(s.omitted), from: w.from, end: min(max(s.end, s.last), w.to),
	}
	for i := range out.parts {
		out.parts[i].until = min(out.parts[i].until, w.to)
	}
	out.omit(func(t file.Track) bool { return t.Video() && t.Number != w.track })
	return out
}
