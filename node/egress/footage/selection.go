package footage

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/timeline"
)

// silenceTimeout is how long all tracks may send nothing before their media counts as missing.
const silenceTimeout = 2 * time.Second

// Selection is the media for one file. Its samples start at time 0. It belongs to one goroutine.
type Selection struct {
	archive *Archive
	opts    Options
	parts   []part
	// from and end are the offsets in the recording at which the file starts, and before which it does not end.
	from, end time.Duration
	tracks    []file.Track // numbered from 1
	omitted   map[int]bool // by track number

	// Reading sets these fields.
	recorded timeline.Spans
	last     time.Duration // offset of the latest sample
	count    int64         // of the media samples that were read
	err      error
}

// part is the share of one writer in a Selection.
type part struct {
	writer string
	chunks []string
	until  time.Duration
	// lastMedia is that of the Writer.
	lastMedia time.Duration
}

func (a *Archive) newSelection(o Options) *Selection {
	return &Selection{archive: a, opts: o, omitted: make(map[int]bool)}
}

// add takes a writer's chunks as they were when the archive was opened, although the last one may still grow.
func (s *Selection) add(w Writer, chunks []string) {
	s.parts = append(s.parts, part{w.ID, chunks, min(w.End, s.opts.Cut), w.lastMedia})
	s.renumber(&file.Chunk{Tracks: slices.Clone(w.tracks)})
}

func (s *Selection) omit(unwanted func(file.Track) bool) {
	for _, t := range s.tracks {
		if unwanted(t) {
			s.omitted[t.Number] = true
		}
	}
}

// Tracks returns the tracks of the file.
func (s *Selection) Tracks() []file.Track {
	return slices.DeleteFunc(slices.Clone(s.tracks), func(t file.Track) bool { return s.omitted[t.Number] })
}

// OriginNs returns the Unix time from which the offsets in the chunks count.
func (s *Selection) OriginNs() int64 { return s.opts.OriginNs }

// Start returns the offset in the recording at which the file starts.
func (s *Selection) Start() time.Duration { return s.from }

// Held returns, by writer, the offset up to which the selection uses that writer's media.
func (s *Selection) Held() map[string]time.Duration {
	out := make(map[string]time.Duration)
	for _, p := range s.parts {
		out[p.writer] = min(p.until, p.lastMedia)
	}
	return out
}

// Duration returns the length of the file, once the selection has been read.
func (s *Selection) Duration() time.Duration { return max(s.end, s.last) - s.from }

// Count returns the number of video frames and audio packets, once the selection has been read.
func (s *Selection) Count() int64 { return s.count }

// Gaps returns where a file of the given length lacks media, once the selection has been read.
func (s *Selection) Gaps(duration time.Duration) timeline.Spans {
	return s.recorded.Shift(-s.from).Gaps(timeline.Span{To: duration})
}

// Err returns an error if reading ended early. The output then lacks media, and must not be stored.
func (s *Selection) Err() error { return s.err }

// renumber gives a chunk's tracks the numbers and names that they have in the file. A node that could not read the
// earlier chunks chooses its own, and the earlier names win.
func (s *Selection) renumber(c *file.Chunk) {
	numbers := make(map[int]int)
	for i := range c.Tracks {
		t := &c.Tracks[i]
		at := slices.IndexFunc(s.tracks, func(known file.Track) bool { return known.UID == t.UID })
		if at < 0 {
			at = len(s.tracks)
			s.tracks = append(s.tracks, *t)
			s.tracks[at].Number = at + 1
		}
		numbers[t.Number] = at + 1
		t.Number, t.Name = at+1, s.tracks[at].Name
	}
	for i := range c.Samples {
		c.Samples[i].Track = numbers[c.Samples[i].Track]
	}
}

// Chunks yields the selected media in order. Each chunk lists all tracks so far.
func (s *Selection) Chunks(ctx context.Context) iter.Seq[*file.Chunk] {
	if s.opts.Composite && len(s.parts) == 1 {
		return s.read(ctx, s.parts[0], slices.Values(s.parts[0].chunks), false)
	}
	return s.rechunk(s.Samples(ctx))
}

// Follow is like Chunks, and then yields the named chunks of a writer that is still recording. If the source keeps only
// the newest chunks, set lossy to skip those that are gone.
func (s *Selection) Follow(ctx context.Context, names iter.Seq[string], lossy bool) iter.Seq[*file.Chunk] {
	return func(yield func(*file.Chunk) bool) {
		for c := range s.Chunks(ctx) {
			if !yield(c) {
				return
			}
		}
		s.read(ctx, part{until: NoLimit}, names, lossy)(yield)
	}
}

// Samples yields the selected samples in time order.
func (s *Selection) Samples(ctx context.Context) iter.Seq[file.Sample] {
	var writers []iter.Seq[file.Sample]
	for _, p := range s.parts {
		writers = append(writers, file.Merge(s.read(ctx, p, slices.Values(p.chunks), false), file.Late))
	}
	track := func(number int) file.Track { return s.tracks[number-1] }
	if s.opts.Composite {
		return splice(writers, track, newRosters(s.parts))
	}
	return func(yield func(file.Sample) bool) {
		s.count = 0
		for sample := range splice(writers, track, nil) {
			s.count++
			if !yield(sample) {
				return
			}
		}
	}
}

// rechunkInterval limits the media that is in memory at a time.
const rechunkInterval = 5 * time.Second

func (s *Selection) rechunk(samples iter.Seq[file.Sample]) iter.Seq[*file.Chunk] {
	return func(yield func(*file.Chunk) bool) {
		var pending []file.Sample
		for sample := range samples {
			if len(pending) > 0 && sample.Time-pending[0].Time >= rechunkInterval {
				if !yield(&file.Chunk{Tracks: s.Tracks(), Samples: pending, End: sample.Time}) {
					return
				}
				pending = nil
			}
			pending = append(pending, sample)
		}
		if len(s.parts) > 0 {
			yield(&file.Chunk{Tracks: s.Tracks(), Samples: pending, End: s.Duration()})
		}
	}
}

// read yields the selected media of one writer, and notes the times that it covers.
func (s *Selection) read(ctx context.Context, p part, names iter.Seq[string], lossy bool) iter.Seq[*file.Chunk] {
	return func(yield func(*file.Chunk) bool) {
		var recorded timeline.Spans
		defer func() { s.recorded = s.recorded.Union(recorded) }()
		decodable := make(map[int]bool) // video tracks that have had a keyframe
		for name := range names {
			if s.err != nil {
				return
			}
			c, err := s.archive.read(ctx, name)
			if err != nil && !(lossy && errors.Is(err, fs.ErrNotExist)) {
				s.err = err
			}
			if c == nil {
				continue
			}
			if s.opts.Composite && startOf(c) > p.until { // its notes must not apply
				return
			}
			s.opts.OriginNs = cmp.Or(s.opts.OriginNs, c.OriginNs) // a new file has none before its first chunk
			s.renumber(c)
			s.trim(c, p.until, decodable)
			s.measure(c, &recorded)
			s.rebase(c)
			if !yield(c) {
				return
			}
		}
	}
}

// trim removes what is outside the selection, or cannot be decoded without earlier frames.
func (s *Selection) trim(c *file.Chunk, until time.Duration, decodable map[int]bool) {
	if c.OriginNs == 0 { // v1.3.0 and earlier do not say when media was lost
		c.Idle = timeline.Spans{{From: startOf(c), To: c.End}}
	}
	c.End = min(c.End, until)
	c.Samples = slices.DeleteFunc(c.Samples, func(sample file.Sample) bool {
		if sample.Track == 0 || s.omitted[sample.Track] || sample.Time > until {
			return true
		}
		t := s.tracks[sample.Track-1]
		if sample.Time < s.from {
			return t.Codec != file.Notes
		}
		decodable[sample.Track] = decodable[sample.Track] || sample.Key || !t.Video()
		return !decodable[sample.Track]
	})
}

func (s *Selection) measure(c *file.Chunk, recorded *timeline.Spans) {
	for _, idle := range c.Idle {
		if idle.From <= c.End {
			recorded.Add(timeline.Span{From: idle.From, To: min(idle.To, c.End)}, silenceTimeout)
		}
	}
	for _, sample := range c.Samples {
		if s.tracks[sample.Track-1].Codec != file.Notes {
			recorded.Add(timeline.Span{From: sample.Time, To: sample.Time}, silenceTimeout)
			s.last = max(s.last, sample.Time)
			if s.opts.Composite { // otherwise Samples counts them, without those that two writers have
				s.count++
			}
		}
	}
}

// rebase turns offsets in the recording into offsets in the file. Earlier notes apply from its start.
func (s *Selection) rebase(c *file.Chunk) {
	c.End = max(c.End-s.from, 0)
	for i := range c.Samples {
		c.Samples[i].Time = max(c.Samples[i].Time-s.from, 0)
	}
}
