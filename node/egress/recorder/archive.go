package recorder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/storage"
)

// Result describes a finished recording.
type Result struct {
	Filename, Location string
	Size               int64
	file.Joined
}

// Archive gives access to the stored chunks of a recording.
type Archive struct {
	store storage.Store
	names []string
	log   *slog.Logger
	// Tracks lists the tracks of all chunks. End is the end time of the last chunk.
	Tracks []file.Track
	End    time.Duration
	// Chunks whose names sort before term were written by previous owners, and are truncated at limit.
	term  string
	limit time.Duration
	until time.Duration // 0 for no limit

	mu  sync.Mutex // guards err
	err error
}

// Limit records that the node of the given term took over the recording at time at. Anything that earlier nodes
// recorded after that time, unaware of the takeover, is dropped.
func (a *Archive) Limit(term int, at time.Duration) { a.term, a.limit = chunkName(term, 0), at }

// FromNow returns an Archive that ignores previously stored chunks.
func FromNow(s storage.Store, log *slog.Logger) *Archive { return &Archive{store: s, log: log} }

// OpenArchive lists the chunks of a recording.
func OpenArchive(ctx context.Context, s storage.Store, log *slog.Logger) (*Archive, error) {
	a := &Archive{store: s, log: log}
	var err error
	if a.names, err = s.List(ctx); err != nil {
		return nil, err
	}
	known := ""
	for _, name := range slices.Backward(a.names) {
		term, _, _ := strings.Cut(name, "-")
		if term == known {
			continue // a node's last chunk lists all of its tracks
		}
		if p := a.get(ctx, name); p != nil {
			a.renumber(p, true)
			if known == "" {
				a.End = p.End
			}
			known = term
		}
	}
	return a, a.Err()
}

// Err returns an error if a chunk could not be read because the store was unavailable. Output built from the other
// chunks then has a gap and must be rebuilt.
func (a *Archive) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// renumber assigns a chunk's tracks the numbers and names that they have in the final file. A node that could not read
// the earlier chunks chooses its own; in that case the names in the older chunks win.
func (a *Archive) renumber(p *file.Chunk, older bool) {
	numbers := make(map[int]int)
	for i := range p.Tracks {
		t := &p.Tracks[i]
		at := slices.IndexFunc(a.Tracks, func(known file.Track) bool { return known.UID == t.UID })
		if at < 0 {
			at = len(a.Tracks)
			known := *t
			known.Number = at + 1
			a.Tracks = append(a.Tracks, known)
		}
		if older {
			a.Tracks[at].Name = t.Name
		}
		numbers[t.Number] = at + 1
		t.Number, t.Name = at+1, a.Tracks[at].Name
	}
	for i := range p.Samples {
		p.Samples[i].Track = numbers[p.Samples[i].Track]
	}
}

// Until drops everything that was recorded after end.
func (a *Archive) Until(end time.Duration) { a.End, a.until = min(a.End, end), end }

// get returns a chunk, or nil if it cannot be read.
func (a *Archive) get(ctx context.Context, name string) *file.Chunk {
	r, err := a.store.Get(ctx, name)
	var p *file.Chunk
	if err == nil {
		defer r.Close()
		p, err = file.ReadChunk(r)
	}
	if err == nil {
		return p
	}
	a.log.Warn("skipping unreadable recording chunk", "piece", name, "err", err)
	if errors.Is(err, storage.ErrUnavailable) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.err = err
	}
	return nil
}

// Samples returns all samples in time order. Unreadable chunks are skipped.
func (a *Archive) Samples(ctx context.Context) iter.Seq[file.Sample] {
	return file.Merge(func(yield func(*file.Chunk) bool) {
		for _, name := range a.names {
			if !a.yieldChunk(ctx, name, yield) {
				return
			}
		}
	}, file.Late)
}

// Finish joins the chunks into one file and stores it. name returns the file name for a given format. Temporary files
// are created in the directory temp.
func (a *Archive) Finish(ctx context.Context, preferred file.Kind, name func(file.Kind) string, temp string) (r Result, err error) {
	body, err := os.CreateTemp(temp, "recording-*")
	if err != nil {
		return r, err
	}
	defer func() {
		_ = body.Close()
		_ = os.Remove(body.Name())
	}()
	r.Joined, err = file.Join(a.Samples(ctx), a.Tracks, preferred, a.End, storage.Guard(body, temp))
	if err = cmp.Or(a.Err(), err); err != nil {
		return r, err
	}
	length, err := body.Seek(0, io.SeekCurrent)
	if err != nil {
		return r, err
	}
	r.Size = length + int64(len(r.Head))
	r.Filename, r.Location, err = a.store.Finish(ctx, name(r.Kind), splitFile{r.Head, body}, r.Size)
	return r, err
}

// splitFile presents a header and a body as one file. The header is known only after the body has been written.
type splitFile struct {
	head []byte
	body io.ReaderAt
}

// ReadAt implements io.ReaderAt.
func (w splitFile) ReadAt(b []byte, at int64) (n int, err error) {
	if at < int64(len(w.head)) {
		if n = copy(b, w.head[at:]); n == len(b) {
			return n, nil
		}
	}
	more, err := w.body.ReadAt(b[n:], at+int64(n)-int64(len(w.head)))
	return n + more, err
}

// Chunks yields the chunks of earlier nodes, followed by those of r as they are stored, until r has stopped.
func (a *Archive) Chunks(ctx context.Context, r *Recorder) iter.Seq[*file.Chunk] {
	return func(yield func(*file.Chunk) bool) {
		for _, name := range a.names {
			if !a.yieldChunk(ctx, name, yield) {
				return
			}
		}
		for i := 0; r != nil && r.writer.await(ctx, i+1); i++ {
			name := chunkName(r.cfg.Term, i)
			if !slices.Contains(a.names, name) && !a.yieldChunk(ctx, name, yield) {
				return
			}
		}
	}
}

// yieldChunk reads a chunk and passes it to yield. An unreadable chunk is skipped.
func (a *Archive) yieldChunk(ctx context.Context, name string, yield func(*file.Chunk) bool) bool {
	p := a.get(ctx, name)
	if p == nil {
		return true
	}
	a.renumber(p, false)
	if name < a.term {
		p.End = min(p.End, a.limit)
		p.Samples = slices.DeleteFunc(p.Samples, func(s file.Sample) bool { return s.Time >= a.limit })
	}
	if a.until > 0 {
		p.Samples = slices.DeleteFunc(p.Samples, func(s file.Sample) bool { return s.Time >= a.until })
	}
	return yield(p)
}
