//go:build unix

package main

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// keepOwner gives the files that root has created in dir to the owner of dir, so that the node can open them.
func keepOwner(dir string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	root, err := os.OpenRoot(dir) // the owner's symbolic links must not lead root elsewhere
	if err != nil {
		return ignoreMissing(err)
	}
	defer root.Close()
	var owner *syscall.Stat_t
	return fs.WalkDir(root.FS(), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		switch stat := info.Sys().(*syscall.Stat_t); {
		case owner == nil && stat.Uid == 0:
			return fs.SkipAll
		case owner == nil:
			owner = stat
		case stat.Uid == 0 && (info.IsDir() || stat.Nlink == 1): // a hard link may be to a file outside dir
			return root.Lchown(path, int(owner.Uid), int(owner.Gid))
		}
		return nil
	})
}

func ignoreMissing(err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}
