package engine

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// isCurrent reports whether installing again would change nothing, so that a container can install at every start.
func (i installation) isCurrent() bool {
	current := i.path(currentDir)
	stored, err := os.ReadFile(filepath.Join(current, checksumFile))
	if err != nil {
		return false
	}
	sum, err := i.checksum(current)
	return err == nil && bytes.Equal(sum, stored)
}

func (i installation) writeChecksum(dir string) error {
	sum, err := i.checksum(dir)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, checksumFile), sum, 0o644)
}

// checksum covers what an installation is made from, and what dir contains.
func (i installation) checksum(dir string) ([]byte, error) {
	hash := sha256.New()
	fmt.Fprintln(hash, i.python.path, i.python.version)
	for _, p := range i.pins {
		fmt.Fprintln(hash, p.sha256)
	}
	err := errors.Join(hashFiles(hash, scripts), hashFiles(hash, os.DirFS(dir)))
	return fmt.Appendf(nil, "%x\n", hash.Sum(nil)), err
}

func hashFiles(hash io.Writer, files fs.FS) error {
	return fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || path == checksumFile {
			return err
		}
		if !entry.Type().IsRegular() {
			target, err := fs.ReadLink(files, path)
			fmt.Fprintln(hash, path, target)
			return err
		}
		file, err := files.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		size, err := io.Copy(hash, file)
		fmt.Fprintln(hash, path, size)
		return err
	})
}
