package storage

import "golang.org/x/sys/unix"

// freeBytes returns the free space on the file system that contains path, or false if it is unknown.
func freeBytes(path string) (uint64, bool) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return 0, false
	}
	return s.Bavail * uint64(s.Bsize), true
}
