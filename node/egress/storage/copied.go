package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"time"
)

// Copied stores chunks on the local disk and copies them to a bucket, from which another node can continue the
// recording. An unresponsive bucket therefore does not block the recording. A bucket that only allows writes receives
// no chunks.
type Copied struct {
	*S3
	disk   *Disk
	cancel context.CancelFunc // stops copying after the upload in flight
	abort  context.CancelFunc // also cancels that upload
	done   chan struct{}      // closed when copying has stopped
	wake   chan struct{}      // capacity 1

	mu          sync.Mutex // guards the fields below
	sharing     sharing
	unannounced bool             // the recording is new, and the bucket does not have openMarker yet
	stalled     bool             // copying has stopped because the node is shutting down
	remote      map[string]int64 // the sizes of the chunks in the bucket, as last listed
	queue       []queued         // chunks to copy, oldest first
	busy        queued           // the chunk being copied
	idle        chan struct{}    // closed when the queue drains; nil if there are no waiters
}

// uploadTimeout is how long a deletion waits for an upload in flight. A store that has just restarted can delay an
// upload.
const uploadTimeout = 40 * time.Second

// sharing records whether chunks can be stored in the bucket.
type sharing int

const (
	unknown sharing = iota // the bucket has not responded yet
	shared
	unshared
)

type queued struct {
	name string
	at   time.Time
}

// Begin returns the store for a new recording. It returns an error if the bucket will never accept the file. A bucket
// that is only unresponsive is retried later.
func Begin(ctx context.Context, s *S3, d *Disk) (*Copied, error) {
	canShare, err := s.Check(ctx)
	if err != nil && !isOutage(err) {
		return nil, err
	}
	c := newCopied(s, d)
	c.unannounced = true
	switch {
	case err != nil:
	case canShare:
		c.sharing = shared
	default:
		c.sharing = unshared
	}
	c.copy()
	return c, nil
}

// Continue returns the store for an existing recording, which may have started on another node. If recording is true,
// more chunks will follow, and chunks are copied to the bucket.
func Continue(s *S3, d *Disk, recording bool) *Copied {
	c := newCopied(s, d)
	if recording {
		c.copy()
	}
	return c
}

func newCopied(s *S3, d *Disk) *Copied {
	c := &Copied{S3: s, disk: d, cancel: func() {}, abort: func() {}, done: make(chan struct{}), wake: make(chan struct{}, 1)}
	close(c.done)
	return c
}

// Put implements Store. If the disk is full, the chunk is written directly to the bucket.
func (c *Copied) Put(ctx context.Context, name string, data []byte) error {
	if err := c.disk.Put(ctx, name, data); err != nil {
		c.mu.Lock()
		canShare := c.sharing == shared
		c.mu.Unlock()
		if !canShare {
			return err
		}
		_ = c.disk.root.Remove(c.disk.at(name)) // remove any older draft
		return c.S3.Put(ctx, name, data)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.enqueue(name)
	return nil
}

// enqueue queues a chunk for copying. The caller must hold mu.
func (c *Copied) enqueue(name string) {
	if c.sharing == unshared || slices.ContainsFunc(c.queue, func(q queued) bool { return q.name == name }) {
		return
	}
	c.queue = append(c.queue, queued{name, time.Now()})
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// copy starts copying chunks in the background.
func (c *Copied) copy() {
	requests, abort := context.WithCancel(context.Background())
	ctx, cancel := context.WithCancel(requests)
	c.cancel, c.abort = cancel, abort
	c.done = make(chan struct{})
	c.cfg.Unit.Go(nil, func() {
		defer close(c.done)
		defer func() { // also after a panic, so that Settle returns
			c.mu.Lock()
			defer c.mu.Unlock()
			select {
			case <-c.cfg.Leave: // it has stopped waiting for a bucket that may well accept the chunks
				c.stalled = true
			default:
				if ctx.Err() == nil {
					c.sharing, c.queue = unshared, nil
				}
			}
			c.signalIdle()
		}()
		if c.probe(ctx) {
			c.run(ctx, requests)
		}
	})
}

// shares reports whether the bucket can hold chunks. It waits for the bucket if that is not known yet.
func (c *Copied) shares(ctx context.Context) (bool, error) { return c.check(ctx, c.cfg.OnWait) }

func (c *Copied) check(ctx context.Context, onWait func(error)) (canShare bool, err error) {
	c.mu.Lock()
	known := c.sharing
	c.mu.Unlock()
	if known != unknown {
		return known == shared, nil
	}
	err = c.retry(ctx, onWait, func() (err error) {
		canShare, err = c.Check(ctx)
		return err
	})
	if err != nil {
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sharing = unshared
	if canShare {
		c.sharing = shared
	}
	return canShare, nil
}

// announce writes openMarker for a new recording, unless it has done so.
func (c *Copied) announce(ctx context.Context) error {
	c.mu.Lock()
	due := c.unannounced
	c.mu.Unlock()
	if !due {
		return nil
	}
	if err := c.mark(ctx, openMarker); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unannounced = false
	return nil
}

// probe determines whether the bucket can hold chunks, and queues those that it is missing.
func (c *Copied) probe(ctx context.Context) bool {
	quiet := func(error) {} // the recording does not depend on the bucket yet
	canShare, err := c.check(ctx, quiet)
	if err != nil || !canShare || c.retry(ctx, quiet, func() error { return c.announce(ctx) }) != nil {
		return false
	}
	missing, err := c.missing(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range missing {
		c.enqueue(name)
	}
	return err == nil
}

// missing returns the local chunks that the bucket lacks, or of which it has a shorter draft.
func (c *Copied) missing(ctx context.Context) ([]string, error) {
	local, err := c.disk.List(ctx)
	if err != nil || len(local) == 0 {
		return nil, err
	}
	remote, err := c.sizes(ctx, func(error) {})
	return slices.DeleteFunc(local, func(name string) bool { return c.disk.size(name) <= remote[name] }), err
}

// Share uploads the local chunks that the bucket lacks, so that the node that builds the file can use them.
func (c *Copied) Share(ctx context.Context) error {
	shares, err := c.shares(ctx)
	if err != nil || !shares {
		return err
	}
	missing, err := c.missing(ctx)
	if err != nil {
		return err
	}
	for _, name := range missing {
		data, err := c.disk.root.ReadFile(c.disk.at(name))
		if err == nil {
			err = c.S3.Put(ctx, name, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// run copies chunks until ctx is done or the bucket rejects one. An upload in flight is canceled only by the requests
// context, not by ctx.
func (c *Copied) run(ctx, requests context.Context) {
	for ctx.Err() == nil {
		name := c.next()
		if name == "" {
			select {
			case <-c.wake:
				continue
			case <-ctx.Done():
				return
			}
		}
		data, err := c.disk.root.ReadFile(c.disk.at(name))
		if err == nil {
			err = c.retry(ctx, func(error) {}, func() error { return c.putChunk(requests, name, data) })
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
}

// next returns the next chunk to copy, or "" if there is none. The chunk may be queued again while it is being copied.
func (c *Copied) next() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy = (queued{}); len(c.queue) == 0 {
		c.signalIdle()
		return ""
	}
	c.busy, c.queue = c.queue[0], c.queue[1:]
	return c.busy.name
}

// signalIdle wakes the goroutines that are waiting for the queue to drain. The caller must hold mu.
func (c *Copied) signalIdle() {
	if c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// Local reports whether any chunk has existed only on the local disk for longer than grace, which means that no other
// node can build the file.
func (c *Copied) Local(grace time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := c.busy
	if oldest.name == "" && len(c.queue) > 0 {
		oldest = c.queue[0]
	}
	return c.sharing != shared || oldest.name != "" && time.Since(oldest.at) > grace
}

// Settle waits until all chunks are in the bucket or ctx is done. It reports whether they all are.
func (c *Copied) Settle(ctx context.Context) bool {
	c.mu.Lock()
	if c.sharing == unshared || c.stalled || len(c.queue) == 0 && c.busy.name == "" {
		defer c.mu.Unlock()
		return c.sharing == shared && !c.stalled
	}
	if c.idle == nil {
		c.idle = make(chan struct{})
	}
	idle := c.idle
	c.mu.Unlock()
	select {
	case <-idle:
	case <-ctx.Done():
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sharing == shared && !c.stalled
}

// List implements Store.
func (c *Copied) List(ctx context.Context) ([]string, error) {
	local, err := c.disk.List(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	known := c.sharing
	c.mu.Unlock()
	if known == unshared {
		return local, nil
	}
	remote, err := c.sizes(ctx, c.cfg.OnWait)
	if isRefusal(err) && known == unknown {
		if shares, checkErr := c.shares(ctx); checkErr == nil && !shares {
			return local, nil
		}
	}
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.remote = remote
	c.mu.Unlock()
	all := slices.AppendSeq(local, maps.Keys(remote))
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Get implements Store. It prefers the local copy unless that is shorter, as it can be after a power failure.
func (c *Copied) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	c.mu.Lock()
	remote := c.remote[name]
	c.mu.Unlock()
	if c.disk.size(name) >= remote {
		if r, err := c.disk.Get(ctx, name); err == nil {
			return r, nil
		}
	}
	return c.S3.Get(ctx, name)
}

// finishCopying stops copying after the upload in flight. A store may complete a cancelled upload after the chunks were
// listed for deletion, and nothing would ever delete that chunk.
func (c *Copied) finishCopying(ctx context.Context) error {
	defer c.stop()
	c.cancel()
	ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	select {
	case <-c.done:
		return nil
	case <-ctx.Done():
		return errors.New("a chunk upload is still in progress")
	}
}

// Discard deletes all chunks, whether or not a file holds them, and the parts of unfinished uploads.
func (c *Copied) Discard(ctx context.Context) error {
	err := errors.Join(c.finishCopying(ctx), c.abortNoted(ctx, c.disk), c.disk.Discard(ctx))
	if !c.Unshared() || c.hasChunks.Load() {
		err = errors.Join(err, c.S3.Discard(ctx))
	}
	return err
}

// Forget deletes the local copies of the chunks that the bucket has in full, before this node hands the recording over.
func (c *Copied) Forget(ctx context.Context) error {
	c.stop()
	local, err := c.disk.List(ctx)
	if err != nil {
		return err
	}
	remote, err := c.sizes(ctx, c.cfg.OnWait)
	if err != nil {
		return err
	}
	copied := slices.DeleteFunc(local, func(name string) bool { return c.disk.size(name) > remote[name] })
	return c.disk.Retire(ctx, copied, nil)
}

// Shared reports whether the bucket is known to hold chunks and markers.
func (c *Copied) Shared() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sharing == shared
}

// Unshared reports whether the bucket is known to reject them.
func (c *Copied) Unshared() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sharing == unshared
}

func (c *Copied) stop() {
	c.abort()
	<-c.done
}

// Close stops copying. It does not delete any chunks.
func (c *Copied) Close() error {
	c.stop()
	return errors.Join(c.disk.Close(), c.S3.Close())
}
