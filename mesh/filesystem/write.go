package filesystem

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// WriteFile creates or replaces a file atomically and durably: a reader, a full disk or a power failure leaves either the old
// or the new content. The umask does not apply to mode.
func WriteFile(path string, data []byte, mode fs.FileMode) error {
	return replace(path, data, func(f *os.File) error {
		if mode == temporaryMode { // file systems without permissions, such as FAT, refuse any chmod
			return nil
		}
		return f.Chmod(mode)
	})
}

// UpdateFile is like WriteFile, but an existing file keeps its owner and mode.
func UpdateFile(path string, data []byte, mode fs.FileMode) error {
	old, err := os.Stat(path)
	if err != nil {
		return WriteFile(path, data, mode)
	}
	return replace(path, data, func(f *os.File) error { return errors.Join(sameOwner(f, old), f.Chmod(old.Mode().Perm())) })
}

// temporaryMode is the mode of a file from os.CreateTemp.
const temporaryMode = 0o600

func replace(path string, data []byte, setAccess func(*os.File) error) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, setAccess(f), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncDirIfSupported(dir)
}

// SyncDirIfSupported is like SyncDir, but accepts a write-only directory, which cannot be opened, and a network file
// system that cannot flush one.
func SyncDirIfSupported(dir string) error {
	err := SyncDir(dir)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
