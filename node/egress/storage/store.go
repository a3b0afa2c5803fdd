// Package storage stores recordings: the chunks while a recording is in progress, and the final file. Disk uses a local
// directory, S3 uses a bucket that all nodes can reach, and Copied keeps the chunks in both.
package storage

import (
	"context"
	"errors"
	"io"
)

// Store holds one file of a recording and its chunks.
type Store interface {
	// Put writes or replaces a chunk.
	Put(ctx context.Context, name string, data []byte) error
	// List returns the names of all chunks, in order.
	List(ctx context.Context) ([]string, error)
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// Name returns the name that Finish would now give to the file. It does not reserve that name.
	Name(name string) string
	// Finish writes the final file from size bytes of r, which it may read more than once. It does not delete the
	// chunks. It returns the file's actual name and its location.
	Finish(ctx context.Context, name string, r io.ReaderAt, size int64) (filename, location string, err error)
	// Discard deletes the chunks.
	Discard(ctx context.Context) error
}

// ErrUnavailable is returned when a store did not respond before the caller stopped waiting. The operation may succeed
// later.
var ErrUnavailable = errors.New("the storage is not available")
