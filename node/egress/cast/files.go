package cast

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
)

// Files stores complete files, replacing any existing file with the same name.
type Files interface {
	// Write stores a file and returns its location. It blocks while the storage is unavailable.
	Write(ctx context.Context, name string, data []byte) (location string, err error)
}

// fileQueue stores files one at a time. Queued files are spooled to disk, because a storage outage may last a long
// time.
type fileQueue struct {
	dir  string
	to   Files
	log  *slog.Logger
	done chan struct{}

	mu      sync.Mutex // guards the fields below
	waiting []queuedFile
	wake    chan struct{} // capacity 1
	ended   bool
}

type queuedFile struct {
	name string // "" if there is nothing to store
	path string
	then func(ctx context.Context, location string) error
}

func newFileQueue(ctx context.Context, cfg Config, to Files) *fileQueue {
	f := &fileQueue{dir: cfg.Dir, to: to, log: cfg.Log, done: make(chan struct{}), wake: make(chan struct{}, 1)}
	cfg.Unit.Go(nil, func() { f.run(ctx) })
	return f
}

// put queues a file for storage. The then callback runs after the file has been stored.
func (f *fileQueue) put(name string, data []byte, then func(ctx context.Context, location string) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	w := queuedFile{name: name, then: then}
	if name != "" {
		file, err := os.CreateTemp(f.dir, "waiting-*")
		if err != nil {
			return err
		}
		w.path = file.Name()
		_, err = file.Write(data)
		if err = errors.Join(err, file.Close()); err != nil {
			return err
		}
	}
	f.waiting = append(f.waiting, w)
	f.signal()
	return nil
}

func (f *fileQueue) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// close waits until all files are stored or the context passed to newFileQueue is done.
func (f *fileQueue) close() {
	f.mu.Lock()
	f.ended = true
	f.signal()
	f.mu.Unlock()
	<-f.done
}

func (f *fileQueue) run(ctx context.Context) {
	defer close(f.done)
	for {
		f.mu.Lock()
		var w queuedFile
		ok, ended := len(f.waiting) > 0, f.ended
		if ok {
			w, f.waiting = f.waiting[0], f.waiting[1:]
		}
		f.mu.Unlock()
		switch {
		case ok:
			if err := f.store(ctx, w); err != nil {
				f.log.Warn("failed to store live output file", "file", w.name, "err", err)
			}
		case ended:
			return
		default:
			select {
			case <-f.wake:
			case <-ctx.Done():
				return
			}
		}
	}
}

func (f *fileQueue) store(ctx context.Context, w queuedFile) error {
	location := ""
	if w.name != "" {
		data, err := os.ReadFile(w.path)
		if err == nil {
			location, err = f.to.Write(ctx, w.name, data)
		}
		if err = errors.Join(err, os.Remove(w.path)); err != nil {
			return err
		}
	}
	return w.then(ctx, location)
}
