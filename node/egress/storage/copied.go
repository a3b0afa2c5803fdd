package storage

import (
	"context"
	"errors"
	"io"
	"io/fs"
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

	mu      sync.Mutex // guards the fields below
	sharing sharing
	partial bool          // the bucket has chunks that are not on disk
	queue   []queued      // chunks to copy, oldest first
	busy    queued        // the chunk being copied
	idle    chan struct{} // closed when the queue drains; nil if there are no waiters
}

// uploadTimeout is how long Discard waits for an upload in flight. A store that has just restarted can delay an upload.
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
	if c.partial = true; recording {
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
		c.partial = true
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
			if ctx.Err() == nil {
				c.sharing, c.queue = unshared, nil
			}
			c.signalIdle()
		}()
		if c.probe(ctx) {
			c.run(ctx, requests)
		}
	})
}

// probe determines whether the bucket can hold chunks, and queues those that it is missing.
func (c *Copied) probe(ctx context.Context) bool {
	c.mu.Lock()
	known, partial := c.sharing, c.partial
	c.mu.Unlock()
	if known == unshared {
		return false
	}
	if known == unknown {
		canShare := false
		err := c.retry(ctx, func(error) {}, func() (err error) {
			canShare, err = c.Check(ctx)
			return err
		})
		if err != nil || !canShare {
			return false
		}
	}
	var remote []string
	if partial {
		var err error
		if remote, err = c.S3.List(ctx); err != nil {
			return false
		}
	}
	local, err := c.disk.List(ctx)
	if err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sharing = shared
	for i, name := range local {
		if i == len(local)-1 || !slices.Contains(remote, name) { // the bucket may have only a draft of the last one
			c.enqueue(name)
		}
	}
	return true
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
	if c.sharing == unshared || len(c.queue) == 0 && c.busy.name == "" {
		defer c.mu.Unlock()
		return c.sharing == shared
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
	return c.sharing == shared
}

// List implements Store.
func (c *Copied) List(ctx context.Context) ([]string, error) {
	local, err := c.disk.List(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	ask := c.partial && c.sharing != unshared
	c.mu.Unlock()
	if !ask {
		return local, nil
	}
	remote, err := c.S3.List(ctx)
	if err != nil && (errors.Is(err, ErrUnavailable) || len(local) == 0) {
		return nil, err
	}
	all := slices.Concat(local, remote)
	slices.Sort(all)
	return slices.Compact(all), nil
}

// Get implements Store.
func (c *Copied) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if r, err := c.disk.Get(ctx, name); err == nil {
		return r, nil
	}
	return c.S3.Get(ctx, name)
}

// Discard implements Store. It first waits for the upload in flight: a store may complete a cancelled upload after the
// chunks were listed, and nothing would ever delete that chunk.
func (c *Copied) Discard(ctx context.Context) error {
	c.cancel()
	waiting, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	var err error
	select {
	case <-c.done:
	case <-waiting.Done():
		err = errors.New("a chunk upload is still in progress")
	}
	c.stop()
	c.mu.Lock()
	remote := c.sharing != unshared
	c.mu.Unlock()
	err = errors.Join(err, c.disk.Discard(ctx))
	if remote {
		err = errors.Join(err, c.S3.Discard(ctx))
	}
	return err
}

// Forget deletes the local copies of the chunks. It is used when another node takes over the recording.
func (c *Copied) Forget(ctx context.Context) error {
	c.stop()
	return c.disk.Discard(ctx)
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
