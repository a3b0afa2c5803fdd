package filesystem

import (
	"os"

	"golang.org/x/sys/windows"
)

// Free returns the bytes that this user can still write to the volume of dir, or false if that is unknown.
func Free(dir string) (uint64, bool) {
	var free uint64
	name, err := windows.UTF16PtrFromString(dir)
	if err != nil || windows.GetDiskFreeSpaceEx(name, &free, nil, nil) != nil {
		return 0, false
	}
	return free, true
}

// SyncDir only checks that dir exists. Windows flushes only writable handles, and os.Open returns a read-only one.
func SyncDir(dir string) error {
	_, err := os.Stat(dir)
	return err
}
