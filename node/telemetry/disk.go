package telemetry

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"maille/mesh/filesystem"
)

const (
	// diskInterval is how often a node checks that it can write its data.
	diskInterval = 10 * time.Second
	// blockSize is the size of one file system block. The check allocates a new block, as the Raft log does when it
	// grows, because overwriting an existing block succeeds even on a full disk.
	blockSize = 4096
)

// disk checks the file system of the data directory.
type disk struct {
	dir string
	log *slog.Logger

	mu      sync.Mutex // guards the fields below
	busy    bool       // a check is running
	checked time.Time
	free    uint64 // bytes
	failure error
}

func (d *disk) last() (free uint64, failure string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failure != nil {
		failure = d.failure.Error()
	}
	return d.free, failure
}

// due reports whether it is time for a check. If so, the caller must run it.
func (d *disk) due(now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.busy || now.Sub(d.checked) < diskInterval {
		return false
	}
	d.busy, d.checked = true, now
	return true
}

// check writes a block to disk, and logs when writes start or stop failing. It blocks for as long as the disk is
// stalled.
func (d *disk) check() {
	err := writeBlock(d.dir)
	free, _ := filesystem.Free(d.dir)
	d.mu.Lock()
	before := d.failure
	d.busy, d.free, d.failure = false, free, err
	d.mu.Unlock()
	switch {
	case before == nil && err != nil:
		d.log.Error("data cannot be written; load balancers send new clients to other nodes in the meantime", "data_dir", d.dir, "err", err)
	case before != nil && err == nil:
		d.log.Info("data can be written again")
	}
}

// writeBlock writes and then deletes a one-block file. The content is random, because some file systems compress data.
func writeBlock(dir string) error {
	f, err := os.CreateTemp(dir, ".test-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	block := make([]byte, blockSize)
	_, _ = rand.Read(block)
	_, err = f.Write(block)
	return errors.Join(err, f.Sync(), f.Close())
}
