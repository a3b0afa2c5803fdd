package storage

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"
)

// Memory is an in-memory store for a recording that produces no file. It keeps only the newest chunks.
type Memory struct {
	mu    sync.Mutex // guards the fields below
	names []string
	data  map[string][]byte
}

// maxMemoryChunks is the number of chunks to keep. It leaves enough slack for a slow compositor.
const maxMemoryChunks = 12

// Put implements Store.
func (p *Memory) Put(_ context.Context, name string, data []byte) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.data == nil {
		p.data = make(map[string][]byte)
	}
	if _, known := p.data[name]; !known {
		p.names = append(p.names, name)
	}
	p.data[name] = data
	if len(p.names) > maxMemoryChunks {
		delete(p.data, p.names[0])
		p.names = slices.Delete(p.names, 0, 1)
	}
	return nil
}

// List returns no chunks, because a live-only recording resumes at the current time and needs no earlier media.
func (*Memory) List(context.Context) ([]string, error) { return nil, nil }

// Get implements Store.
func (p *Memory) Get(_ context.Context, name string) (io.ReadCloser, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	data, ok := p.data[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

// Discard does nothing.
func (*Memory) Discard(context.Context) error { return nil }

// Local returns false, because another node can continue without the chunks.
func (*Memory) Local(time.Duration) bool { return false }

// Settle returns true, because another node can continue without the chunks.
func (*Memory) Settle(context.Context) bool { return true }

// Forget does nothing.
func (*Memory) Forget(context.Context) error { return nil }

// Close does nothing.
func (*Memory) Close() error { return nil }
