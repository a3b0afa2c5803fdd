package egress

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"maille/node/blob"
	"maille/node/egress/footage"
	"maille/node/egress/storage"
	"maille/node/util/pause"
	"maille/node/work"
)

const (
	// holderTimeout is how long a listing waits for a node that has a link, but has not answered.
	holderTimeout = 10 * time.Second
	// holderInterval is how often that node is asked.
	holderInterval = 250 * time.Millisecond
)

// openChunks opens the space of the chunks that no bucket holds. Its owners are the results of chunkSetName.
func (s *Service) openChunks(blobs *blob.Service) *blob.Space {
	w := s.workspace
	return blobs.Open(blob.Kind{
		Name: "chunks", Noun: "running recordings", Dir: storage.UnfinishedDir(w.dir), Mode: 0o640, Policy: s.chunkPolicy,
		Admit: func(string, string, int64) error { return storage.CheckSpace(w.dir) },
	})
}

// chunkPolicy copies the chunks of a file until it is built. Only the salvager knows when to delete them.
func (s *Service) chunkPolicy(name string) (p blob.Policy) {
	id, file := parseChunkSetName(name)
	rec, info := s.registry.get(id)
	if info == nil {
		return p
	}
	p.Regions, _ = s.topology.regionsOf(rec, info)
	if planned, err := s.workspace.plan(info); err == nil && planned.S3 == nil && !ended(info) && file == currentFile(rec, info) {
		p.Action = blob.Copy
	}
	return p
}

// parseChunkSetName reverses chunkSetName.
func parseChunkSetName(name string) (id string, file int) {
	id, number, _ := strings.Cut(name, ".")
	file, _ = strconv.Atoi(number) // 0 for the first file, which has no suffix
	return id, file
}

// copies is the fileStore of a recording without a bucket. Its chunks are on the disks of several nodes, and its files
// on this node's.
type copies struct {
	*storage.Disk
	job     *job
	space   *blob.Space
	owner   string
	regions []string
	listing atomic.Pointer[blob.Listing] // the last one; nil unless the job resumes
}

// Put implements storage.Store.
func (c *copies) Put(_ context.Context, name string, data []byte) error {
	return c.space.Put(c.owner, name, data)
}

// List implements storage.Store. The job that has started a recording needs only its own chunks.
func (c *copies) List(ctx context.Context) (names []string, err error) {
	if !c.job.resumes {
		return c.Disk.List(ctx)
	}
	slow := func(node string) bool { return c.job.env.cluster.Health(node).Linked() }
	for start := time.Now(); ; {
		l, err := c.space.Survey(ctx, c.owner, "", c.regions)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(l.Silent, slow) || time.Since(start) >= holderTimeout {
			c.listing.Store(l)
			for _, o := range l.Objects {
				names = append(names, o.Name)
			}
			return names, nil
		}
		if !pause.For(ctx, holderInterval) {
			return nil, storage.ErrUnavailable
		}
	}
}

// Get implements storage.Store.
func (c *copies) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	l := c.listing.Load()
	if l == nil || len(l.HoldersOf(name)) == 0 { // the job has stored it since
		return c.Disk.Get(ctx, name)
	}
	data, _, err := l.Read(ctx, name)
	if errors.Is(err, blob.ErrUnavailable) { // another node may have got a copy meanwhile
		if _, err = c.List(ctx); err == nil {
			data, _, err = c.listing.Load().Read(ctx, name)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: chunk %s: %v", storage.ErrUnavailable, name, err)
		}
	}
	return io.NopCloser(bytes.NewReader(data)), err
}

// Local reports whether a chunk has been only on this node for longer than grace.
func (c *copies) Local(grace time.Duration) bool {
	p := c.space.Progress(c.owner)
	return p.Stuck || p.Behind && p.Lag >= grace
}

// Settle waits until another node has all chunks, and reports whether one does.
func (c *copies) Settle(ctx context.Context) bool { return c.space.Await(ctx, c.owner) }

// copied reports whether another node has taken the chunks at any time.
func (c *copies) copied() bool { return c.space.Progress(c.owner).Copied }

// mayLackAll reports whether both nodes with the chunks may be down. Without a quorum, even those that have shut down
// count. It only applies to a job that was taken over to build the file, and accepts a nil receiver.
func (c *copies) mayLackAll() bool {
	if c == nil || c.job.ended.IsZero() || c.listing.Load() == nil {
		return false
	}
	return len(c.listing.Load().Silent) >= 2 || !c.job.env.deps.Raft.Quorum()
}

// custody is what the last listing says about the chunks of another node's writer.
type custody struct {
	// kept means that the writer's node has some, and released that it has answered without any. Neither is set while
	// that node is down.
	kept, released bool
	// first is set on one of the other nodes that have some.
	first bool
}

func (c *copies) custodyOf(w footage.Writer) (out custody) {
	l := c.listing.Load()
	if l == nil {
		return out
	}
	_, tag := work.ParseWriter(w.ID)
	wrote := func(node string) bool { return work.Tag(node) == tag }
	var holders []string
	for _, name := range w.Chunks {
		holders = append(holders, l.HoldersOf(name)...)
	}
	out.kept = slices.ContainsFunc(holders, wrote)
	out.released = !out.kept && slices.ContainsFunc(l.Answered, wrote)
	out.first = len(holders) > 0 && slices.Min(holders) == c.job.env.cluster.Self()
	return out
}
