//go:build unix

package filesystem

import (
	"errors"
	"os"
	"syscall"
)

// Free returns the bytes that an unprivileged user can still write to the file system of dir, or false if that is
// unknown.
func Free(dir string) (uint64, bool) {
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil || fs.Blocks == 0 { // some file systems report no size
		return 0, false
	}
	return uint64(fs.Bavail) * uint64(fs.Bsize), true
}

// SyncDir flushes the entries of dir to disk, so that a new or renamed file survives a power failure.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
