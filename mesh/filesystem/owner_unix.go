//go:build unix

package filesystem

import (
	"os"
	"syscall"
)

// sameOwner gives f the owner and group of another file.
func sameOwner(f *os.File, other os.FileInfo) error {
	if s, ok := other.Sys().(*syscall.Stat_t); ok {
		return f.Chown(int(s.Uid), int(s.Gid))
	}
	return nil
}
