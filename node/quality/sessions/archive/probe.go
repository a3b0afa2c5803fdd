package archive

import (
	"math"
	"os"
	"path/filepath"

	"maille/mesh/filesystem"
)

// Probe waits until the disk responds, and returns its free space in bytes.
//
// bbolt reads through a memory map. A goroutine that waits in a page fault cannot be preempted, so the next garbage
// collection would stop the whole process, including media, until the disk responds. Waiting in a system call is harmless.
// Probe ignores errors, because a full or read-only disk can still be read.
func Probe(dir string) (free uint64) {
	if f, err := os.OpenFile(filepath.Join(dir, ".probe"), os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		_, _ = f.Write([]byte{1})
		_ = f.Sync()
		_ = f.Close()
	}
	if free, known := filesystem.Free(dir); known {
		return free
	}
	return math.MaxUint64
}
