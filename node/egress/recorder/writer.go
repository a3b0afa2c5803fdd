package recorder

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"maille/node/egress/storage"
	"maille/relay/backoff"
)

const (
	// queueSize limits the number of chunks waiting to be stored. When the queue is full, the recording blocks and
	// eventually loses packets, but the meeting is unaffected.
	queueSize = 12
	// storeTimeout is how long storing a chunk is retried before the recording fails.
	storeTimeout = 2 * time.Minute
	// fullRetries lets a full disk recover for about 3 s, as when another recording deletes its chunks. Any longer, and
	// participants would rely on a recording that stores nothing.
	fullRetries = 4
)

var storeBackoff = backoff.Exponential{Initial: 200 * time.Millisecond, Max: 5 * time.Second}

// chunkWriter writes chunks to the store in its own goroutine.
type chunkWriter struct {
	store  storage.Store
	failed func(error)
	log    *slog.Logger
	queue  chan chunk
	ctx    context.Context // canceled to abandon pending writes
	cancel context.CancelFunc
	done   chan struct{}
	closed sync.Once

	mu     sync.Mutex    // guards the fields below
	stored int           // number of final chunks stored
	more   chan struct{} // closed and replaced when stored increases
}

type chunk struct {
	name  string
	data  []byte
	final bool
}

func newChunkWriter(cfg Config) *chunkWriter {
	w := &chunkWriter{store: cfg.Store, failed: cfg.Failed, log: cfg.Log, queue: make(chan chunk, queueSize), done: make(chan struct{}), more: make(chan struct{})}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	cfg.Unit.Go(nil, w.run)
	return w
}

func (w *chunkWriter) idle() bool { return len(w.queue) == 0 }

// put queues a chunk for storage. A draft is dropped if the queue is full.
func (w *chunkWriter) put(name string, data []byte, final bool) {
	if !final {
		select {
		case w.queue <- chunk{name, data, false}:
		default:
		}
		return
	}
	select {
	case w.queue <- chunk{name, data, true}:
	case <-w.ctx.Done():
	}
}

func (w *chunkWriter) run() {
	defer close(w.done)
	defer w.cancel() // unblocks put
	for p := range w.queue {
		if err := w.putWithRetry(p); err != nil {
			w.log.Warn("failed to store recording chunk", "piece", p.name, "err", err)
			w.failed(err)
			return
		}
		if p.final {
			w.mu.Lock()
			w.stored++
			close(w.more)
			w.more = make(chan struct{})
			w.mu.Unlock()
		}
	}
}

// await waits until n final chunks are stored. It returns false if that will never happen.
func (w *chunkWriter) await(ctx context.Context, n int) bool {
	for {
		w.mu.Lock()
		stored, more := w.stored, w.more
		w.mu.Unlock()
		if stored >= n {
			return true
		}
		select {
		case <-more:
		case <-ctx.Done():
			return false
		case <-w.done:
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.stored >= n
		}
	}
}

func (w *chunkWriter) putWithRetry(p chunk) error {
	ctx, cancel := context.WithTimeout(w.ctx, storeTimeout)
	defer cancel()
	for retries := 0; ; retries++ {
		err := w.store.Put(ctx, p.name, p.data)
		if err == nil || ctx.Err() != nil || errors.Is(err, storage.ErrFull) && retries >= fullRetries {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(storeBackoff.Delay(retries)):
		}
	}
}

// close waits until all chunks are stored or ctx is done.
func (w *chunkWriter) close(ctx context.Context) {
	w.closed.Do(func() { close(w.queue) })
	select {
	case <-w.done:
	case <-ctx.Done():
		w.cancel()
		<-w.done
	}
	w.cancel()
}
