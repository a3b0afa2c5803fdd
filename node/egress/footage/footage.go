// Package footage reads the stored chunks of a recording, and selects the media for its files.
//
// Each job that records is a writer, and has its own sequence of chunks. Writers normally follow each other, but they
// overlap when both sides of a partition record.
//
//   - whole.go selects the media of all writers. splice.go chooses between those that have the same track, and
//     rosters.go combines their participants.
//   - remainder.go selects the media of one writer that no file holds yet.
//   - selection.go reads a selection, and finds its gaps. split.go divides it where its video codec changes.
//   - join.go writes a selection to a file without transcoding it.
package footage

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"log/slog"
	"slices"
	"time"

	"maille/node/egress/file"
)

// Source holds chunks. Package storage implements it.
type Source interface {
	// List returns the names of all chunks, in order.
	List(ctx context.Context) ([]string, error)
	Get(ctx context.Context, name string) (io.ReadCloser, error)
}

// Archive is the chunks that a Source had when it was opened.
type Archive struct {
	source  Source
	log     *slog.Logger
	Writers []Writer // by ID
}

// Writer describes the chunks of one job.
type Writer struct {
	ID     string
	Chunks []string // names, in order
	// OriginNs is the Unix time of offset 0. Only writers with the same origin belong in one file.
	OriginNs int64
	// Start and End are offsets. Both are 0 if no chunk can be decoded.
	Start, End time.Duration
	// lastMedia is the offset of the latest sample, or negative. Media that has waited in a socket can still be stored
	// with offsets between that and End.
	lastMedia time.Duration
	tracks    []file.Track
}

// Empty returns an Archive that ignores the chunks that s has now.
func Empty(s Source, log *slog.Logger) *Archive { return &Archive{source: s, log: log} }

// Open lists the chunks of s, and reads the first and the last one of each writer. originNs applies to the chunks of
// v1.3.0 and earlier, which do not state theirs.
func Open(ctx context.Context, s Source, originNs int64, log *slog.Logger) (*Archive, error) {
	names, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	a := Empty(s, log)
	for _, name := range names {
		if n := len(a.Writers); n == 0 || a.Writers[n-1].ID != file.WriterOf(name) {
			a.Writers = append(a.Writers, Writer{ID: file.WriterOf(name), OriginNs: originNs})
		}
		w := &a.Writers[len(a.Writers)-1]
		w.Chunks = append(w.Chunks, name)
	}
	for i := range a.Writers {
		if err := a.measure(ctx, &a.Writers[i]); err != nil {
			return nil, err
		}
	}
	return a, nil
}

func (a *Archive) measure(ctx context.Context, w *Writer) error {
	var first, last *file.Chunk
	var err error
	w.lastMedia = -1
	for i := 0; first == nil && i < len(w.Chunks); i++ {
		if first, err = a.read(ctx, w.Chunks[i]); err != nil {
			return err
		}
	}
	if first == nil {
		return nil
	}
	last, w.lastMedia, err = a.measureEnd(ctx, w.Chunks)
	if err != nil {
		return err
	}
	last = cmp.Or(last, first)
	w.OriginNs, w.Start, w.End = cmp.Or(first.OriginNs, w.OriginNs), startOf(first), last.End
	if n := len(last.Samples); n > 0 { // in a draft, samples can be dated after the end
		w.End = max(w.End, last.Samples[n-1].Time)
	}
	w.tracks = slices.Clone(last.Tracks) // each chunk lists all tracks so far
	return nil
}

// maxSilenceSearch is how many of a writer's last chunks are searched for its latest sample. That is a minute, after
// which clients have given up their connection.
const maxSilenceSearch = 12

// measureEnd returns the last chunk that can be decoded, and the offset after which no chunk has media.
func (a *Archive) measureEnd(ctx context.Context, names []string) (last *file.Chunk, media time.Duration, err error) {
	media = -1
	searched := 0
	for _, name := range slices.Backward(names) {
		c, err := a.read(ctx, name)
		if err != nil {
			return nil, 0, err
		}
		if c == nil {
			continue
		}
		last, media, searched = cmp.Or(last, c), max(media, lastMediaOf(c)), searched+1
		if media >= startOf(c) || searched == maxSilenceSearch {
			return last, max(media, startOf(c)), nil
		}
	}
	return last, media, nil
}

// lastMediaOf returns the offset of a chunk's latest sample that is not a note, or a negative value.
func lastMediaOf(c *file.Chunk) time.Duration {
	notes := make(map[int]bool)
	for _, t := range c.Tracks {
		notes[t.Number] = t.Codec == file.Notes
	}
	latest := time.Duration(-1)
	for _, s := range c.Samples {
		if !notes[s.Track] {
			latest = max(latest, s.Time)
		}
	}
	return latest
}

// startOf estimates the start of a chunk if it comes from v1.3.0 or earlier.
func startOf(c *file.Chunk) time.Duration {
	switch {
	case c.OriginNs != 0:
		return c.Start
	case len(c.Samples) > 0:
		return c.Samples[0].Time
	}
	return c.End
}

// read returns a chunk, or nil if it is damaged. It returns an error if the source does not deliver the chunk, because
// a file without it would lack media that may still exist.
func (a *Archive) read(ctx context.Context, name string) (*file.Chunk, error) {
	r, err := a.source.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	c, err := file.ReadChunk(bytes.NewReader(data))
	if err != nil {
		a.log.Warn("skipping unreadable recording chunk", "piece", name, "err", err)
		return nil, nil
	}
	return c, nil
}
