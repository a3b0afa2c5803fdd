package store

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"
)

// Copied keeps the pieces on the disk of this node, and copies them to a bucket, from which another node can continue
// the recording. A bucket that does not answer so holds up nothing, and one that only takes files gets no pieces.
type Copied struct {
	*S3
	disk   *Disk
	cancel context.CancelFunc // stops the copying after the upload in flight
	abort  context.CancelFunc // cancels that upload, too
	done   chan struct{}      // closed when it has ended
	wake   chan struct{}      // of capacity 1

	mu      sync.Mutex // guards all below
	sharing sharing
	partial bool          // the bucket has pieces that the disk has not
	queue   []queued      // pieces to copy, the oldest first
	busy    queued        // the piece that is being copied
	idle    chan struct{} // closed when there is nothing to copy any more; nil if nobody waits for that
}

// uploadWithin is how long Discard waits for an upload in flight. A store that has just restarted can delay one.
const uploadWithin = 40 * time.Second

// sharing is whether pieces can be in the bucket.
type sharing int

const (
	unknown sharing = iota // the bucket did not answer yet
	shared
	unshared
)

type queued struct {
	name string
	at   time.Time
}

// Begin returns the store of a recording that begins. It returns an error if the bucket will never take the file. One
// that does not answer now is waited for later.
func Begin(ctx context.Context, s *S3, d *Disk) (*Copied, error) {
	able, err := s.Check(ctx)
	if err != nil && !away(err) {
		return nil, err
	}
	c := newCopied(s, d)
	switch {
	case err != nil:
	case able:
		c.sharing = shared
	default:
		c.sharing = unshared
	}
	c.copy()
	return c, nil
}

// Continue returns the store of a recording that began before, maybe on another node. If it goes on, its pieces are
// copied.
func Continue(s *S3, d *Disk, goesOn bool) *Copied {
	c := newCopied(s, d)
	if c.partial = true; goesOn {
		c.copy()
	}
	return c
}

func newCopied(s *S3, d *Disk) *Copied {
	c := &Copied{S3: s, disk: d, cancel: func() {}, abort: func() {}, done: make(chan struct{}), wake: make(chan struct{}, 1)}
	close(c.done)
	return c
}

// Put implements Store. Without room on the disk, the piece goes to the bucket at once.
func (c *Copied) Put(ctx context.Context, name string, data []byte) error {
	if err := c.disk.Put(ctx, name, data); err != nil {
		c.mu.Lock()
		able := c.sharing == shared
		c.partial = true
		c.mu.Unlock()
		if !able {
			return err
		}
		_ = c.disk.root.Remove(c.disk.at(name)) // an older draft
		return c.S3.Put(ctx, name, data)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.enqueue(name)
	return nil
}

// enqueue has a piece copied; the caller holds mu.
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

// copy begins to copy pieces.
func (c *Copied) copy() {
	requests, abort := context.WithCancel(context.Background())
	ctx, cancel := context.WithCancel(requests)
	c.cancel, c.abort = cancel, abort
	c.done = make(chan struct{})
	go func() {
		defer close(c.done)
		if c.learn(ctx) {
			c.run(ctx, requests)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if ctx.Err() == nil {
			c.sharing, c.queue = unshared, nil
		}
		c.rest()
	}()
}

// learn finds out whether pieces can be in the bucket, and which are missing there.
func (c *Copied) learn(ctx context.Context) bool {
	c.mu.Lock()
	known, partial := c.sharing, c.partial
	c.mu.Unlock()
	if known == unshared {
		return false
	}
	if known == unknown {
		able := false
		err := c.again(ctx, func(error) {}, func() (err error) {
			able, err = c.Check(ctx)
			return err
		})
		if err != nil || !able {
			return false
		}
	}
	var there []string
	if partial {
		var err error
		if there, err = c.S3.List(ctx); err != nil {
			return false
		}
	}
	here, err := c.disk.List(ctx)
	if err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sharing = shared
	for i, name := range here {
		if i == len(here)-1 || !slices.Contains(there, name) { // the last may be a draft there
			c.enqueue(name)
		}
	}
	return true
}

// run copies pieces until ctx ends, or the bucket refuses one. Only requests cancels an upload in flight.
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
			err = c.again(ctx, func(error) {}, func() error { return c.putPiece(requests, name, data) })
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return
		}
	}
}

// next returns the piece to copy, "" if there is none. It may be put again meanwhile.
func (c *Copied) next() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy = (queued{}); len(c.queue) == 0 {
		c.rest()
		return ""
	}
	c.busy, c.queue = c.queue[0], c.queue[1:]
	return c.busy.name
}

// rest wakes who waits until there is nothing to copy; the caller holds mu.
func (c *Copied) rest() {
	if c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// Local reports whether pieces are only on the disk of this node, for longer than a time, so that no other one can make
// the file.
func (c *Copied) Local(longer time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := c.busy
	if oldest.name == "" && len(c.queue) > 0 {
		oldest = c.queue[0]
	}
	return c.sharing != shared || oldest.name != "" && time.Since(oldest.at) > longer
}

// Settle waits until all pieces are in the bucket, or ctx ends. It reports whether they are.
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
	here, err := c.disk.List(ctx)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	ask := c.partial && c.sharing != unshared
	c.mu.Unlock()
	if !ask {
		return here, nil
	}
	there, err := c.S3.List(ctx)
	if err != nil && (errors.Is(err, ErrUnavailable) || len(here) == 0) {
		return nil, err
	}
	all := slices.Concat(here, there)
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
// pieces were listed, and nothing would ever delete that piece.
func (c *Copied) Discard(ctx context.Context) error {
	c.cancel()
	waiting, cancel := context.WithTimeout(ctx, uploadWithin)
	defer cancel()
	var err error
	select {
	case <-c.done:
	case <-waiting.Done():
		err = errors.New("the upload of a piece has not ended")
	}
	c.stop()
	c.mu.Lock()
	there := c.sharing != unshared
	c.mu.Unlock()
	err = errors.Join(err, c.disk.Discard(ctx))
	if there {
		err = errors.Join(err, c.S3.Discard(ctx))
	}
	return err
}

// Forget deletes the copies of this node, when another one continues the recording.
func (c *Copied) Forget(ctx context.Context) error {
	c.stop()
	return c.disk.Discard(ctx)
}

func (c *Copied) stop() {
	c.abort()
	<-c.done
}

// Close ends the copying. The pieces stay.
func (c *Copied) Close() error {
	c.stop()
	return errors.Join(c.disk.Close(), c.S3.Close())
}
